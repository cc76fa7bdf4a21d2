package server

import "testing"

// With the limit 0, a HyperLogLog becomes dense at its first element, as in Redis.
func TestHyperLogLogWithoutSparseForm(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.want("PFADD sparse a", ":1")
	c.want("CONFIG SET hll-sparse-max-bytes 0", "+OK")
	for _, step := range [][2]string{
		{"PFADD empty", ":1"},
		{"STRLEN empty", ":18"},
		{"PFADD one a", ":1"},
		{"STRLEN one", ":12304"},
		{"PFCOUNT one", ":1"},
		{"PFMERGE merged sparse", "+OK"},
		{"STRLEN merged", ":12304"},
		{"PFADD sparse b", ":1"},
		{"STRLEN sparse", ":12304"},
	} {
		c.want(step[0], step[1])
	}
}
