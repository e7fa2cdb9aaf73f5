package kubernetes

import "github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"

func section(heading string) recipe.Section {
	return recipe.Section{Page: "docs/agent/kubernetes.md", Heading: heading}
}

var ownManifests = section("What to keep in your own manifests")

// These are the code blocks that the scenarios run.
var (
	createSecret      = section("Install").Block(1)
	chooseStatefulSet = section("Install").Block(2)
	apply             = section("Install").Block(3)
	awaitRollout      = section("Install").Block(4)
	chooseDaemonSet   = section("DaemonSet: an agent on each node").Block(0)
	splitDaemonSet    = section("DaemonSet: an agent on each node").Block(1)
	createAppSecret   = section("A token for applications").Block(0)
	addAppToken       = section("A token for applications").Block(1)
	chooseTLS         = section("TLS instead of a key").Block(0)
	removeVolumes     = section("Without persistent volumes").Block(0)
	replaceSet        = section("Add volumes to a running StatefulSet").Block(0)
	askPod            = section("When a rollout stops").Block(0)
	deletePod         = section("When a rollout stops").Block(1)
	annotatePods      = section("Change a Secret").Block(0)
	replaceToken      = section("Token").Block(0)
	prepareKeys       = section("Key").Block(0)
	reloadKeys        = section("Key").Block(1)
	renewCertificate  = section("Certificate").Block(0)
	socketDirectory   = ownManifests.Block(0)

	makeCertificates = recipe.Section{Page: "docs/agent/encryption.md", Heading: "Create certificates"}.Block(0)
	addJob           = section("A job under a lease").Block(0)
)
