package region

import "errors"

// dataWriter is an FS that implements WriteData.
type dataWriter interface {
	WriteData(name string, size, at int64, b []byte) error
}

// WriteData writes into a sparse file of a size without mapping it, and creates the file if it is missing. The error is
// errors.ErrUnsupported if the tree cannot do that.
func WriteData(tree FS, name string, size, at int64, b []byte) error {
	if writer, ok := tree.(dataWriter); ok {
		return writer.WriteData(name, size, at, b)
	}
	return errors.ErrUnsupported
}
