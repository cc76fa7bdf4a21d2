package config

import "errors"

// ErrWrong is the class of errors about settings. A restart does not help against them.
var ErrWrong = errors.New("wrong settings")

// Wrong puts err into the class ErrWrong, and keeps its text. It is for settings that Load can't
// check, such as the rules of users.
func Wrong(err error) error { return wrongError{err} }

type wrongError struct{ error }

// Unwrap returns the error and its class.
func (e wrongError) Unwrap() []error { return []error{e.error, ErrWrong} }
