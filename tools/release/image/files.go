package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// A file is an entry of a layer: a link, a copy of source, or text.
type file struct {
	mode               int64
	uid, gid           int
	link, source, text string
}

// files holds the entries of a layer by name. The name of a directory ends with a slash.
type files map[string]file

// addTree adds the files and links below dir under the names that place gives them. It leaves out those named "".
func (all files) addTree(dir string, place func(name string) string) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || place(name) == "" {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		// Fixed modes keep the builder's umask and set-user-ID bits out of the image.
		f := file{mode: 0o644, source: filepath.Join(dir, name)}
		if info.Mode()&fs.ModeSymlink != 0 {
			f.link, err = os.Readlink(f.source)
		} else if info.Mode()&0o100 != 0 {
			f.mode = 0o755
		}
		all[place(name)] = f
		return err
	})
}

func (all files) addIfAbsent(name string, f file) {
	if _, exists := all[name]; !exists {
		all[name] = f
	}
}

// addParents adds the directories that are missing.
func (all files) addParents() {
	for _, name := range slices.Collect(maps.Keys(all)) {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			all.addIfAbsent(dir+"/", file{mode: 0o755})
		}
	}
}

func (all files) layer(modified time.Time) (v1.Layer, error) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := all[name].write(w, name, modified); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive.Bytes())), nil }
	return tarball.LayerFromOpener(open, tarball.WithCompressionLevel(gzip.DefaultCompression), tarball.WithCompressedCaching)
}

func (f file) write(w *tar.Writer, name string, modified time.Time) (err error) {
	header, content := tar.Header{Name: name, Mode: f.mode, Uid: f.uid, Gid: f.gid, ModTime: modified}, []byte(f.text)
	if f.link != "" {
		header.Typeflag, header.Linkname = tar.TypeSymlink, f.link
		header.Mode = 0o777
	} else if f.source != "" {
		if content, err = os.ReadFile(f.source); err != nil {
			return err
		}
	}
	header.Size = int64(len(content))
	if err := w.WriteHeader(&header); err != nil {
		return err
	}
	_, err = w.Write(content)
	return err
}
