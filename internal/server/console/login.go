package console

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	maxLogins  = 100            // further ones replace the login that was not used for the longest time
	unusedTime = time.Hour      // after this time without a request a login ends
	longest    = 12 * time.Hour // a login never lasts longer
	idBytes    = 16
	keyBytes   = 32
)

// background is the value of header in the requests of a hidden browser tab. They keep the health
// in the tab's title up to date, and don't prolong a login.
const background = "background"

// login is a user who has logged in. Every connection logs in again, so the password is needed. It
// is encrypted with a key that only the browser's cookie has.
type login struct {
	user     string
	password []byte // encrypted
	begun    time.Time
	used     time.Time
}

func (l *login) over(now time.Time) bool {
	return now.Sub(l.used) > unusedTime || now.Sub(l.begun) > longest
}

// logins are the users who have logged in, by the first part of their cookies.
type logins struct {
	mu   sync.Mutex
	byID map[string]*login // guarded by mu
}

// cookieName returns the name of the cookie. Browsers send a cookie to all ports of a host, so the
// name has the port: several servers on one machine don't disturb each other.
func cookieName(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	return "kevy-console-" + cmp.Or(port, "0")
}

// parts returns the id and the key in a request's cookie. ok is false if there is none.
func parts(r *http.Request) (id string, key []byte, ok bool) {
	c, err := r.Cookie(cookieName(r))
	if err != nil {
		return "", nil, false
	}
	b, err := base64.RawURLEncoding.DecodeString(c.Value)
	if err != nil || len(b) != idBytes+keyBytes {
		return "", nil, false
	}
	return string(b[:idBytes]), b[idBytes:], true
}

// sealer returns a cipher that also notices a wrong key.
func sealer(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) // invariant: the key has the right length
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // invariant: AES has the right block size
	}
	return gcm
}

// add remembers a user and returns the value of the cookie.
func (ls *logins) add(user, password string) string {
	secret := make([]byte, idBytes+keyBytes)
	_, _ = rand.Read(secret) // it never fails
	now := time.Now()
	l := &login{user: user, begun: now, used: now}
	l.password = sealer(secret[idBytes:]).Seal(nil, nil, []byte(password), nil)

	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.byID == nil {
		ls.byID = make(map[string]*login)
	}
	maps.DeleteFunc(ls.byID, func(_ string, l *login) bool { return l.over(now) })
	if len(ls.byID) >= maxLogins {
		ids := slices.Collect(maps.Keys(ls.byID))
		delete(ls.byID, slices.MinFunc(ids, func(a, b string) int { return ls.byID[a].used.Compare(ls.byID[b].used) }))
	}
	ls.byID[string(secret[:idBytes])] = l
	return base64.RawURLEncoding.EncodeToString(secret)
}

// of returns the user of a request. known is false if nobody has logged in.
func (ls *logins) of(r *http.Request) (user, password string, known bool) {
	id, key, ok := parts(r)
	if !ok {
		return "", "", false
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.byID[id]
	if l == nil {
		return "", "", false
	}
	if l.over(time.Now()) {
		delete(ls.byID, id)
		return "", "", false
	}
	plain, err := sealer(key).Open(nil, nil, l.password, nil)
	if err != nil {
		return "", "", false
	}
	if r.Header.Get(header) != background {
		l.used = time.Now()
	}
	return l.user, string(plain), true
}

// forget ends the login of a request.
func (ls *logins) forget(r *http.Request) {
	if _, _, known := ls.of(r); !known {
		return
	}
	id, _, _ := parts(r)
	ls.mu.Lock()
	defer ls.mu.Unlock()
	delete(ls.byID, id)
}

// login logs a user in, as the command AUTH does.
func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	var in struct {
		User     string `json:"user"`
		Password string `json:"password"`
	}
	if !read(w, r, &in) {
		return
	}
	cn := c.open(r)
	defer cn.close()
	if err := cn.login(in.User, in.Password); err != nil {
		fail(w, http.StatusUnauthorized, err.Error())
		return
	}
	// Any password is right for an open user, so such a login proves nothing about who is asking.
	if c.isOpen(in.User) && !isDirect(r) {
		fail(w, http.StatusUnauthorized, "this user has no password, and can't log in through a proxy: set a password")
		return
	}
	if c.isOpen(in.User) && !isFixedName(r.Host) {
		fail(w, http.StatusUnauthorized, "this user has no password: open the page as localhost or by its IP address")
		return
	}
	c.logins.forget(r)
	setCookie(w, r, c.logins.add(in.User, in.Password), int(longest/time.Second))
	w.WriteHeader(http.StatusNoContent)
}

// logout ends a login.
func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	c.logins.forget(r)
	setCookie(w, r, "", -1)
	w.WriteHeader(http.StatusNoContent)
}

func setCookie(w http.ResponseWriter, r *http.Request, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: cookieName(r), Value: value, Path: "/", MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: usesHTTPS(r),
	})
}
