package keyshape

import "testing"

func TestAppend(t *testing.T) {
	for key, want := range map[string]string{
		"app:prod:user:17": "app:prod:user:*", "bull:mail:17:lock": "bull:mail:*:lock", "sess:ada": "sess:*",
		"{u7}:cart": "{*}:cart", ":1:views:home": ":*:views:*", "sess:abc-X9": "sess:*", "user17": "user*",
		"celery-task-meta-f53a": "celery-task-meta-*", "celery": "*", "fade0c1b-58cc-4372": "*", "": "*",
	} {
		if got := Append(nil, []byte(key)); string(got) != want {
			t.Errorf("%q has the shape %q, want %q", key, got, want)
		}
	}
}
