// Package browser tests the page in chromium, with real agents. It is a module outside the
// workspace, so that nothing else depends on the driver. 'make browser' and 'make verdicts' run it.
package browser
