package timer

import (
	"iter"
	"slices"

	"github.com/wheelmq/wheelmq/store/region"
)

// SealedFiles vouches for the files of both timelines.
func (s *Service) SealedFiles() (list []region.Sealed) {
	var each [len(timelineNames)]iter.Seq[region.Sealed]
	s.state.mu.Lock()
	for i, tl := range s.state.timelines {
		each[i] = tl.wheel.SealedFiles()
	}
	s.state.mu.Unlock()
	for _, files := range each {
		list = slices.AppendSeq(list, files)
	}
	return list
}
