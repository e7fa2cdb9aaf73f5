package main

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"strings"
	"time"
)

// This file builds the image of deploy/Dockerfile around a finished program, so it needs neither a
// container engine nor root. The archive is an OCI image layout that also has the manifest of
// 'docker save'.

const user = 65532

// imageDirectories are the directories of the Dockerfile, each after its parent.
var imageDirectories = []tar.Header{
	{Name: "run/", Mode: 0o755},
	{Name: "run/selkie/", Mode: 0o700, Uid: user, Gid: user},
	{Name: "run/user/", Mode: 0o1777},
	{Name: "usr/", Mode: 0o755},
	{Name: "usr/bin/", Mode: 0o755},
	{Name: "var/", Mode: 0o755},
	{Name: "var/lib/", Mode: 0o755},
	{Name: "var/lib/selkie/", Mode: 0o770, Uid: user},
}

// runConfig says how an engine runs the image. The OCI specification has these names.
type runConfig struct {
	Env          []string            `json:"Env"`
	Volumes      map[string]struct{} `json:"Volumes"`
	User         string              `json:"User"`
	ExposedPorts map[string]struct{} `json:"ExposedPorts"`
	Entrypoint   []string            `json:"Entrypoint"`
	Cmd          []string            `json:"Cmd"`
	Labels       map[string]string   `json:"Labels"`
}

type imageConfig struct {
	Created      time.Time `json:"created"`
	Architecture string    `json:"architecture"`
	OS           string    `json:"os"`
	Config       runConfig `json:"config"`
	RootFS       rootFS    `json:"rootfs"`
}

type rootFS struct {
	Type    string   `json:"type"`
	DiffIDs []string `json:"diff_ids"`
}

// A descriptor refers to a blob.
type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int               `json:"size"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

func (d descriptor) path() string { return "blobs/" + strings.Replace(d.Digest, ":", "/", 1) }

// A manifest is an OCI image manifest or, with Manifests, an index.
type manifest struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType"`
	Config        *descriptor  `json:"config,omitempty"`
	Layers        []descriptor `json:"layers,omitempty"`
	Manifests     []descriptor `json:"manifests,omitempty"`
}

type dockerManifest struct {
	Config   string   `json:"Config"`
	RepoTags []string `json:"RepoTags"`
	Layers   []string `json:"Layers"`
}

const (
	indexType    = "application/vnd.oci.image.index.v1+json"
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	configType   = "application/vnd.oci.image.config.v1+json"
	layerType    = "application/vnd.oci.image.layer.v1.tar"
)

// writeImage writes the image selkie:VERSION, without the v. files has the program and the
// licenses.
func writeImage(out io.Writer, files fs.FS, version, arch string, created time.Time) error {
	content, err := imageLayer(files, created)
	if err != nil {
		return err
	}
	tag := strings.TrimPrefix(version, "v")
	a := &archive{w: tar.NewWriter(out), time: created}
	layer := a.addBlob(layerType, content)
	config := a.addBlob(configType, a.encode(imageConfig{
		Created: created, Architecture: arch, OS: "linux", RootFS: rootFS{"layers", []string{layer.Digest}},
		Config: runConfig{
			User: "65532:65532", ExposedPorts: map[string]struct{}{"7946/udp": {}, "7946/tcp": {}},
			Entrypoint: []string{"/usr/bin/selkie"}, Cmd: []string{"agent"},
			Env: []string{"XDG_STATE_HOME=/var/lib"}, Volumes: map[string]struct{}{"/var/lib/selkie": {}},
			Labels: map[string]string{"org.opencontainers.image.source": home, "org.opencontainers.image.version": tag},
		},
	}))
	image := a.addBlob(manifestType, a.encode(manifest{SchemaVersion: 2, MediaType: manifestType, Config: &config, Layers: []descriptor{layer}}))
	image.Annotations = map[string]string{"io.containerd.image.name": "docker.io/library/selkie:" + tag, "org.opencontainers.image.ref.name": tag}
	a.addFile("index.json", 0o644, a.encode(manifest{SchemaVersion: 2, MediaType: indexType, Manifests: []descriptor{image}}))
	a.addFile("oci-layout", 0o644, []byte(`{"imageLayoutVersion":"1.0.0"}`))
	a.addFile("manifest.json", 0o644, a.encode([]dockerManifest{{config.path(), []string{"selkie:" + tag}, []string{layer.path()}}}))
	return a.close()
}

// imageLayer returns the file system of the image.
func imageLayer(files fs.FS, created time.Time) ([]byte, error) {
	var layer bytes.Buffer
	a := &archive{w: tar.NewWriter(&layer), time: created}
	for _, directory := range imageDirectories {
		directory.Typeflag = tar.TypeDir
		a.add(directory, nil)
	}
	for _, file := range []struct {
		from, to string
		mode     int64
	}{{"selkie", "usr/bin/selkie", 0o755}, {"LICENSE", "LICENSE", 0o644}, {"THIRD_PARTY_LICENSES", "THIRD_PARTY_LICENSES", 0o644}} {
		content, err := fs.ReadFile(files, file.from)
		if err != nil {
			return nil, err
		}
		a.addFile(file.to, file.mode, content)
	}
	err := a.close()
	return layer.Bytes(), err
}

// An archive writes a tar file whose entries all have the same time. Its errors are returned by
// close.
type archive struct {
	w    *tar.Writer
	time time.Time
	err  error
}

func (a *archive) add(header tar.Header, content []byte) {
	header.ModTime, header.Size = a.time, int64(len(content))
	a.err = errors.Join(a.err, a.w.WriteHeader(&header))
	_, err := a.w.Write(content)
	a.err = errors.Join(a.err, err)
}

func (a *archive) addFile(name string, mode int64, content []byte) {
	a.add(tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: mode}, content)
}

func (a *archive) addBlob(mediaType string, content []byte) descriptor {
	sum := sha256.Sum256(content)
	d := descriptor{MediaType: mediaType, Digest: "sha256:" + hex.EncodeToString(sum[:]), Size: len(content)}
	a.addFile(d.path(), 0o644, content)
	return d
}

func (a *archive) encode(document any) []byte {
	text, err := json.Marshal(document)
	a.err = errors.Join(a.err, err)
	return text
}

func (a *archive) close() error { return errors.Join(a.err, a.w.Close()) }
