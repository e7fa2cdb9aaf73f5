package tcp

import (
	"bytes"
	"crypto/tls"
	"slices"
)

// maxPrevious bounds settings.previous.
const maxPrevious = 3

// newSettings returns the settings for a result of [Config.TLS]. They inherit the certificates of
// the old settings, which may be nil, that still work. One of those stays in use if the new one
// does not work.
func newSettings(cfg *tls.Config, own *tls.Certificate, old *settings) (s *settings, err error) {
	s = &settings{cfg: cfg}
	s.judged = s.now()
	var inherited []*credential
	if old != nil {
		inherited = slices.DeleteFunc(old.credentials(), func(c *credential) bool { return c.unusable != nil })
	}
	isOwn := func(c *credential) bool { return isSameChain(c.certificate, *own) }
	if s.given, err = s.judge(*own, slices.ContainsFunc(inherited, isOwn)); err != nil {
		return nil, err
	}
	if old != nil && isOwn(old.credential) && s.given.hasEnded() {
		inherited = nil // the renewal had succeeded, and access is meant to end with this certificate
	}
	for _, before := range slices.DeleteFunc(inherited, isOwn) {
		if c, err := s.judge(before.certificate, true); err == nil && c.unusable == nil {
			s.previous = append(s.previous, c)
		}
	}
	if s.credential = s.given; s.unusable != nil && len(s.previous) > 0 {
		s.credential = s.previous[0]
		s.previous = s.previous[1:]
	}
	if len(s.previous) > maxPrevious {
		s.previous = dropOne(s.previous)
	}
	if s.review = s.limit.NotAfter; s.given.unusable != nil {
		s.review = s.now().Add(watchEvery / 2) // it may become valid
	}
	for _, c := range s.previous {
		if c.limit.NotAfter.Before(s.review) {
			s.review = c.limit.NotAfter
		}
	}
	return s, nil
}

// needsReview reports whether the verdict on one of our certificates may have changed, because its
// time has come or the wall clock was set back.
func (s *settings) needsReview() bool {
	now := s.now()
	return now.After(s.review) || now.Before(s.judged)
}

// dropOne removes the oldest certificate whose successor has the same CA, or else the oldest of
// all.
func dropOne(previous []*credential) []*credential {
	for i := len(previous) - 1; i > 0; i-- {
		if a, b := previous[i].leaf, previous[i-1].leaf; bytes.Equal(a.RawIssuer, b.RawIssuer) && bytes.Equal(a.AuthorityKeyId, b.AuthorityKeyId) {
			return slices.Delete(previous, i, i+1)
		}
	}
	return previous[:len(previous)-1]
}

// credentials returns the certificates that we may offer, the newest first.
func (s *settings) credentials() []*credential {
	return append([]*credential{s.credential}, s.previous...)
}
