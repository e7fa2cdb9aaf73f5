package pemfile

import (
	"crypto/x509"
	"time"
)

// IsExpiring reports whether a certificate is overdue for renewal. Some issuers renew only when a
// tenth of the lifetime is left.
func IsExpiring(c *x509.Certificate, now time.Time) bool {
	return c.NotAfter.Sub(now) < min(max(c.NotAfter.Sub(c.NotBefore)/20, 15*time.Second), 14*24*time.Hour)
}
