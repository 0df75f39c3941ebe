package region

import "errors"

// Unmap frees the mappings that otherwise end with the process, so that Windows can delete their files.
func (s *Scratch) Unmap() (err error) {
	for _, b := range s.mapped {
		err = errors.Join(err, unmap(b))
	}
	return err
}
