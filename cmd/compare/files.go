package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// The small files have random data, grow evenly from smallMin to smallMax bytes, and are spread over smallFolders.
const (
	smallDir, largeDir = "small", "large"
	smallMin, smallMax = 200, 21_200
	smallFolders       = 30
)

// The files of the jobs on simulated hardware, which would take too long with all small files.
const (
	fewDir, fewFiles                     = "few", 500
	leaderDir, followerDir, distantFiles = "leader", "follower", 100
	mediumDir, mediumFiles, mediumBytes  = "medium", 200, 200_000
	photosDir, photoFiles, photoBytes    = "photos", 60, 2_000_000
	videoDir, otherVideoDir, videoBytes  = "video", "other-video", 80 << 20
)

// fileSizes returns the sizes of the files in one of the directories.
func fileSizes(s sizes, dir string) (all []int64) {
	growing := func(count int) []int64 {
		for i := range count {
			all = append(all, int64(smallMin+i*(smallMax-smallMin)/count))
		}
		return all
	}

	switch dir {
	case smallDir:
		return growing(s.SmallFiles)
	case fewDir:
		return growing(fewFiles)
	case leaderDir, followerDir:
		return growing(distantFiles)
	case mediumDir:
		return slices.Repeat([]int64{mediumBytes}, mediumFiles)
	case photosDir:
		return slices.Repeat([]int64{photoBytes}, photoFiles)
	case largeDir:
		return []int64{s.LargeBytes}
	}
	return []int64{videoBytes}
}

// files are the local files of the rclone jobs.
type files struct {
	dir   string
	bytes map[string]float64 // by directory
}

func (f *files) downloads() string { return filepath.Join(f.dir, "downloads") }

// create writes the files that the jobs upload.
func (f *files) create(s sizes, jobs []job) error {
	random := rand.NewChaCha8([32]byte{})
	f.bytes = map[string]float64{}

	write := func(dir, name string, size int64) error {
		path := filepath.Join(f.dir, dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		file, err := os.Create(path)
		if err != nil {
			return err
		}

		f.bytes[dir] += float64(size)
		_, err = io.CopyN(file, random, size)
		return errors.Join(err, file.Close())
	}

	for _, j := range jobs {
		if j.uploads == "" || f.bytes[j.uploads] > 0 {
			continue
		}
		for i, size := range fileSizes(s, j.uploads) {
			if err := write(j.uploads, filepath.Join(strconv.Itoa(i%smallFolders), strconv.Itoa(i)), size); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareTrees fails unless two directories have the same files.
func compareTrees(uploaded, downloaded string) error {
	want, err := checksums(uploaded)
	if err != nil {
		return err
	}
	got, err := checksums(downloaded)
	if err != nil {
		return err
	}

	if !maps.Equal(want, got) {
		return fmt.Errorf("the %d downloaded files differ from the %d uploaded ones", len(got), len(want))
	}
	return nil
}

// checksum identifies the content of a file well enough to notice an accident, at a fraction of the cost of a hash.
type checksum struct {
	size int64
	crc  uint32
}

func checksums(dir string) (map[string]checksum, error) {
	sums := map[string]checksum{}
	tree := os.DirFS(dir)
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}

		file, err := tree.Open(name)
		if err != nil {
			return err
		}

		h := crc32.NewIEEE()
		size, err := io.Copy(h, file)
		sums[name] = checksum{size, h.Sum32()}
		return errors.Join(err, file.Close())
	})
	return sums, err
}
