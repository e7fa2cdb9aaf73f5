// Package repository has the rules of this repository as tests: which package may import which,
// that every exported name is documented, and that every rule of the protocol has a test.
package repository
