package registration

import (
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

const (
	// maxBody leaves room for the header in a name server's largest frame.
	maxBody = remoting.MaxFrameLength - 64<<10
	// partBytes is the average size of a part. It is far below maxBody, because topics differ in size.
	partBytes = 2 << 20
)

// bodies encodes a registration, in parts if it does not fit into a frame.
//
// A name server overwrites topics only if the data version differs from that of the previous request. So each part but
// the last gets a version of its own, unless the name server has this version already: a renewal must not undo
// wipeWritePerm.
func bodies(whole remoting.TopicConfigWrapper, renewal bool) ([][]byte, error) {
	body, err := encode(whole)
	if err != nil || len(body) <= maxBody {
		return [][]byte{body}, err
	}
	names := slices.Sorted(maps.Keys(whole.TopicConfigTable))
	// A name server takes a part with one topic for an increment, which it refuses from an unknown broker.
	parts := make([][]byte, max(1, min(len(body)/partBytes, len(names)/2)))
	for i := range parts {
		part := partOf(whole, names[i*len(names)/len(parts):(i+1)*len(names)/len(parts)])
		if !renewal && i < len(parts)-1 {
			part.DataVersion.Counter = int64(-1 - i)
		}
		if parts[i], err = encode(part); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

func partOf(whole remoting.TopicConfigWrapper, names []string) remoting.TopicConfigWrapper {
	part := whole
	part.TopicConfigTable = pick(whole.TopicConfigTable, names)
	part.TopicQueueMappingDetailMap = pick(whole.TopicQueueMappingDetailMap, names)
	part.TopicQueueMappingInfoMap = pick(whole.TopicQueueMappingInfoMap, names)
	return part
}

func pick[V any](table map[string]V, names []string) map[string]V {
	picked := make(map[string]V)
	for _, name := range names {
		if row, ok := table[name]; ok {
			picked[name] = row
		}
	}
	return picked
}

func encode(topics remoting.TopicConfigWrapper) ([]byte, error) {
	body, err := fastjson.Marshal(remoting.RegisterBrokerBody{FilterServerList: []string{}, TopicConfigSerializeWrapper: topics})
	if err != nil {
		return nil, fmt.Errorf("registration: %w", err)
	}
	return body, nil
}
