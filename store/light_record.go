package store

import (
	"bytes"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// lightPropertyPrefix begins both properties of light queues.
var lightPropertyPrefix = []byte("INNER_MULTI_")

// entersLight reports whether the records of a stored topic enter the light queues that they name. The copies that the
// broker keeps for itself do not, although they have the properties.
func entersLight[T lightname.Text](topic T, sysFlag int32) bool {
	return !topicname.Is(topic, topicname.Internal|topicname.Derived) && InQueue(sysFlag)
}

// changesLight reports whether a stored record enters or deletes light queues.
func changesLight(v *message.View) bool {
	if !bytes.Contains(v.Properties, lightPropertyPrefix) {
		return string(v.Topic) == message.TopicLightDeletions
	}
	_, placed := message.PropertyGet(v.Properties, lightname.PropertyOffsets)
	return placed && entersLight(v.Topic, v.SysFlag)
}

// lightPlace is the place of a record in a light queue.
type lightPlace struct {
	name   []byte
	hash   lightHash
	index  uint16 // of the name in the record
	offset int64
}

var comma = []byte(",")

// appendLightPlaces appends the places that a stored record's properties name. Of a repeated name, the first counts.
func appendLightPlaces(places []lightPlace, properties []byte) []lightPlace {
	names, _ := message.PropertyGet(properties, lightname.PropertyNames)
	offsets, _ := message.PropertyGet(properties, lightname.PropertyOffsets)
	for index := uint16(0); len(names) > 0 && len(offsets) > 0; index++ {
		var name, digits []byte
		name, names, _ = bytes.Cut(names, comma)
		digits, offsets, _ = bytes.Cut(offsets, comma)
		offset, valid := parseOffset(digits)
		if hash := hashOfBytes(name); valid && lightname.Is(name) && indexOfPlace(places, hash) < 0 {
			places = append(places, lightPlace{name, hash, index, offset})
		}
	}
	return places
}

func indexOfPlace(places []lightPlace, hash lightHash) int {
	return slices.IndexFunc(places, func(p lightPlace) bool { return p.hash == hash })
}

// maxOffsetDigits bounds an offset in the property.
const maxOffsetDigits = 18

func parseOffset(digits []byte) (offset int64, valid bool) {
	for _, c := range digits {
		if c < '0' || c > '9' {
			return 0, false
		}
		offset = 10*offset + int64(c-'0')
	}
	return offset, len(digits) > 0 && len(digits) <= maxOffsetDigits
}

// fewPlaces is the number of places that a reader keeps on its stack.
const fewPlaces = 8

// LightOffset returns the offset that a stored record has in a light queue, if it is in that queue.
func LightOffset(v *message.View, name string) (offset int64, ok bool) {
	var room [fewPlaces]lightPlace
	places := appendLightPlaces(room[:0], v.Properties)
	i := indexOfPlace(places, hashOfName(name))
	if i < 0 || !entersLight(v.Topic, v.SysFlag) {
		return 0, false
	}
	return places[i].offset, true
}

// eachDeletedName visits the names in the body of a deletion.
func eachDeletedName(body []byte, visit func(name []byte)) {
	for len(body) > 0 {
		var name []byte
		name, body, _ = bytes.Cut(body, comma)
		visit(name)
	}
}

func deletedNames(body []byte) []string { return strings.Split(string(body), ",") }
