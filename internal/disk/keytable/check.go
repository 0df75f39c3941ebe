package keytable

import (
	"errors"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/store/region"
)

// Check reads all files of a state and changes nothing. Its error names the first damage in each.
func Check(fs region.FS, dir string, state []byte) error {
	runs, _, err := openRuns(fs, dir, state)
	for _, r := range runs {
		err = errors.Join(err, r.check())
	}
	return errors.Join(err, closeRuns(runs))
}

func (r *run) check() (err error) {
	defer pagefault.Arm().Catch(&err)
	for i := range r.sections {
		s := &r.sections[i]
		end := s.filter + s.lines*lineBytes
		r.await(s.from, end)
		for at := s.from; at <= s.root; {
			if _, at, err = r.verifyBlock(s, at, true); err != nil {
				return err
			}
		}
		if err := r.checkLines(s.filter, end); err != nil {
			return err
		}
	}
	return nil
}
