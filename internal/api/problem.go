package api

// These kinds of problems are reported only by an agent, in addition to the values of
// selkie.ProblemKind.
const (
	// ProblemToken means that a token file is unusable, so the previous token is still in force.
	ProblemToken = "token"
	// ProblemAdminCertificate means that the certificate of the HTTPS endpoint is not valid or
	// overdue for renewal, or that its files are unusable.
	ProblemAdminCertificate = "admin-certificate"
	// ProblemKeyFile means that the key file has a key whose grace period has ended, and the agent
	// cannot remove it.
	ProblemKeyFile = "key-file"
	// ProblemFiles means that the agent has run out of file descriptors.
	ProblemFiles = "files"
)
