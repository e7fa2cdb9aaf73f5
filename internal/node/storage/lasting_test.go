package storage

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestMountsThatEndWithTheirContainer(t *testing.T) {
	id := strings.Repeat("3f", 32)
	table := strings.Join([]string{
		"1 0 0:50 / / rw - overlay overlay rw",
		"2 1 8:1 /var/lib/kubelet/pods/u/volumes/kubernetes.io~empty-dir/data /scratch rw - ext4 /dev/sda1 rw",
		"3 1 8:1 /var/lib/docker/volumes/" + id + "/_data /var/lib/selkie rw master:1 - ext4 /dev/sda1 rw",
		"4 1 8:1 /var/lib/docker/volumes/selkie/_data /named rw - ext4 /dev/sda1 rw",
		`5 1 8:16 / /a\040claim rw - xfs /dev/sdb rw`,
		"6 1 8:1 /containerd/io.containerd.grpc.v1.cri/containers/" + id + "/volumes/" + id + " /image rw - ext4 /dev/sda1 rw",
		"7 6 8:32 / /image/hidden rw - ext4 /dev/sdc rw",
		"a damaged line -",
	}, "\n")
	for path, isTemporary := range map[string]bool{
		"/home/app": true, "/scratch/x": true, "/var/lib/selkie": true, "/image": true, "/namedrop": true,
		"/named": false, "/a claim/data": false, "/image/hidden": false,
	} {
		assert.Equal(t, path, mountOf(path, table).endsWithContainer(), isTemporary)
	}
}
