package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/relay/sink"
)

const (
	requestLimit  = 30 * time.Second
	maxRetryAfter = 5 * time.Minute // the feed's window moves on during the wait
	maxAnswer     = 64 << 10        // bytes of an answer that are read, to keep the connection
	maxQuoted     = 300             // characters of an answer in an error
	minKeyBytes   = 24              // by Standard Webhooks
)

// receiver is the HTTP server that takes the events.
type receiver struct {
	client        *http.Client
	url           string // without the login
	host          string // for errors: the path and the query can be secrets
	name          string // of the relay
	authorization string
	keys          [][]byte          // each one signs
	hideSecrets   *strings.Replacer // for answers that repeat the request
	retryAt       time.Time         // from Retry-After
}

// newReceiver checks the target's URL and its signing secret. It does not connect.
func newReceiver(t sink.Target) (*receiver, error) {
	u := *t.URL
	switch {
	case u.Hostname() == "":
		return nil, errors.New("the URL of a webhook needs a host: https://HOST/PATH")
	case t.TLS != nil && u.Scheme != "https":
		return nil, errors.New("with TLS files the URL must begin with https://")
	}
	keys, err := parseKeys(t.SigningSecret)
	if err != nil {
		return nil, err
	}

	// The login moves from the URL into a header. A password without a user is a bearer token.
	r := &receiver{host: u.Host, name: t.Name, keys: keys}
	password, _ := u.User.Password()
	switch user := u.User.Username(); {
	case user != "":
		r.authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
	case strings.ContainsFunc(password, func(c rune) bool { return c <= ' ' || c > '~' }):
		return nil, errors.New(`a bearer token is printable ASCII without spaces: leave out the word "Bearer"`)
	case password != "":
		r.authorization = "Bearer " + password
	}
	u.User = nil
	r.url, r.hideSecrets = u.String(), secretHider(&u, r.authorization, password)

	// A redirect is not followed: it could turn the POST into a GET, and its 200 would lose the
	// events.
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: t.TLS.Clone(), ForceAttemptHTTP2: true,
		HTTP2: &http.HTTP2Config{SendPingTimeout: requestLimit / 2}, IdleConnTimeout: time.Minute,
	}
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	r.client = &http.Client{Transport: transport, Timeout: requestLimit, CheckRedirect: noRedirect}
	return r, nil
}

// parseKeys reads the signing secret. During a rotation there are two, with a space between.
func parseKeys(secrets string) (keys [][]byte, err error) {
	for secret := range strings.FieldsSeq(secrets) {
		key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(secret, "whsec_"), "="))
		if err != nil || len(key) < minKeyBytes {
			return nil, errors.New("the signing secret must be whsec_ and at least 24 bytes in base64")
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// secretHider returns a replacer that hides the login, the path and the values of the query.
func secretHider(u *url.URL, secrets ...string) *strings.Replacer {
	secrets = append(secrets, u.RawQuery, u.EscapedPath(), u.Path)
	for _, values := range u.Query() {
		secrets = append(secrets, values...)
	}
	var pairs []string
	for _, secret := range secrets {
		if len(secret) > 3 { // a shorter text is also a part of ordinary words
			pairs = append(pairs, secret, "***")
		}
	}
	return strings.NewReplacer(pairs...)
}

// post sends events, and returns nil after a 2xx.
func (r *receiver) post(ctx context.Context, events []sink.Event, claim int64) error {
	body := encode(events)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.url, bytes.NewReader(body))
	if err != nil { // it quotes the URL
		return fmt.Errorf("%w: the URL is not valid", sink.ErrPermanent)
	}
	r.setHeaders(req.Header, body, claim)

	// A url.Error quotes the URL, which can have secrets, so only its cause is kept. A retry cures
	// neither a refused certificate nor the wrong scheme.
	answer, err := r.client.Do(req)
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok || errors.Is(err, http.ErrSchemeMismatch) {
		return fmt.Errorf("%w: %s: %w", sink.ErrPermanent, r.host, err)
	} else if err != nil {
		return fmt.Errorf("%s: %w", r.host, err)
	}

	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, maxAnswer)) // only the status counts
	return r.judge(answer, string(text))
}

// encode returns the events as a JSON array. The memory is new each time: the transport can read a
// body after the answer has come.
func encode(events []sink.Event) []byte {
	size := len("[]")
	for i := range events {
		size += len(events[i].JSON) + len(",")
	}
	body := append(make([]byte, 0, size), '[')
	for i := range events {
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, events[i].JSON...)
	}
	return append(body, ']')
}

func (r *receiver) setHeaders(h http.Header, body []byte, claim int64) {
	// The id is a hash of the body, so a receiver that drops a repeated id loses no event.
	sum := sha256.Sum256(body)
	id, now := fmt.Sprintf("msg_%s_%x", r.name, sum[:16]), strconv.FormatInt(time.Now().Unix(), 10)

	h.Set("Content-Type", "application/json")
	h.Set("User-Agent", "kevy-relay")
	h.Set("Kevy-Claim", strconv.FormatInt(claim, 10))
	h.Set("Webhook-Id", id)
	h.Set("Webhook-Timestamp", now)
	if len(r.keys) > 0 {
		h.Set("Webhook-Signature", sign(r.keys, id, now, body))
	}
	if r.authorization != "" {
		h.Set("Authorization", r.authorization)
	}
}

// sign returns the header Webhook-Signature: for each key, the HMAC-SHA256 of "id.timestamp.body".
func sign(keys [][]byte, id, timestamp string, body []byte) string {
	signatures := make([]string, len(keys))
	for i, key := range keys {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(id + "." + timestamp + "."))
		mac.Write(body)
		signatures[i] = "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	return strings.Join(signatures, " ")
}

// judge returns the error for an answer. Only a status that is about the body rejects events.
func (r *receiver) judge(answer *http.Response, text string) error {
	code := answer.StatusCode
	if code/100 == 2 {
		return nil
	}

	// The error quotes the answer's body, without the secrets that the body may repeat.
	said := fmt.Sprintf("%s answers %d %s", r.host, code, http.StatusText(code))
	if code/100 == 3 {
		return fmt.Errorf("%w: %s: the relay follows no redirects, so put the new URL into --to", sink.ErrPermanent, said)
	}
	if text = strings.TrimSpace(text); text != "" {
		said += fmt.Sprintf(": %.*q", maxQuoted, r.hideSecrets.Replace(text))
	}

	// A server error may pass. So may four of the client errors. The others need a person.
	switch code {
	case http.StatusRequestEntityTooLarge:
		return fmt.Errorf("%w: %s", sink.ErrTooLarge, said)
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		return fmt.Errorf("%w: %s", sink.ErrRejected, said)
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooEarly, http.StatusTooManyRequests:
		// The relay tries again.
	default:
		if code < http.StatusInternalServerError {
			return fmt.Errorf("%w: %s", sink.ErrPermanent, said)
		}
	}

	// The next Claim waits as long as the receiver has asked for.
	now := time.Now()
	r.retryAt = now.Add(retryAfter(answer.Header.Get("Retry-After"), now))
	if code == http.StatusTooManyRequests || r.retryAt.After(now) {
		return fmt.Errorf("%w: %s", sink.ErrBusy, said)
	}
	return errors.New(said)
}

// retryAfter reads the header Retry-After, which has seconds or a date.
func retryAfter(header string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if date, err := http.ParseTime(header); err == nil {
		return min(max(date.Sub(now), 0), maxRetryAfter)
	}
	return 0
}

// awaitRetry waits as long as the receiver has asked for.
func (r *receiver) awaitRetry(ctx context.Context) error {
	wait := time.Until(r.retryAt)
	if wait <= 0 {
		return nil
	}
	return retry.Sleep(ctx, wait)
}
