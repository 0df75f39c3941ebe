package slavesync

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"strconv"

	"github.com/wheelmq/wheelmq/broker/offset"
)

// request is the body of GET_REPLICA_STATE. Both sides ignore parts that they do not know.
type request struct {
	// Stamps names the wanted parts, each with the stamp of the replica's copy or "".
	Stamps  map[string]string   `json:"stamps"`
	Offsets []offset.Returned   `json:"offsets,omitempty"`
	Lanes   map[string][]string `json:"lanes,omitempty"` // see Lanes
}

// answer holds the wanted parts, and the end of the master's log after it exported them.
type answer struct {
	Parts  map[string]content `json:"parts"`
	LogEnd int64              `json:"logEnd"`
	// Settled is the log offset below which all changes are in the parts. It is 0 from a master that logs none.
	Settled int64 `json:"settled,omitempty"`
	// Inherits means that the master has applied its log only up to LogEnd, and sends no progress yet.
	Inherits bool `json:"inherits,omitempty"`
}

// content is one part of an answer.
type content struct {
	Stamp  string `json:"stamp"`
	Body   []byte `json:"body,omitempty"`   // absent if the stamp is the replica's
	Cost   int    `json:"cost,omitempty"`   // bytes that the master encoded
	Packed bool   `json:"packed,omitempty"` // Body is zlib
}

const (
	// packFrom is the size from which a part is compressed, so that large tables fit into a frame.
	packFrom = 256 << 10
	// maxUnpacked limits a part: about two million topics.
	maxUnpacked = 512 << 20
)

func (c *content) pack() error {
	if len(c.Body) < packFrom {
		return nil
	}
	var packed bytes.Buffer
	w, err := zlib.NewWriterLevel(&packed, zlib.BestSpeed)
	if err != nil {
		return err
	}
	_, err = w.Write(c.Body)
	err = errors.Join(err, w.Close())
	c.Body, c.Packed = packed.Bytes(), true
	return err
}

func (c *content) unpacked() ([]byte, error) {
	if !c.Packed {
		return c.Body, nil
	}
	r, err := zlib.NewReader(bytes.NewReader(c.Body))
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(r, maxUnpacked+1))
	if len(body) > maxUnpacked {
		return nil, fmt.Errorf("the table exceeds %d MiB", maxUnpacked>>20)
	}
	return body, err
}

// hashed returns a part whose stamp depends on its bytes.
func hashed(seed maphash.Seed, body []byte) content {
	return content{Stamp: strconv.FormatUint(maphash.Bytes(seed, body), 36), Body: body, Cost: len(body)}
}
