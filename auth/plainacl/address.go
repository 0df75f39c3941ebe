package plainacl

import (
	"net/netip"
	"slices"
	"strings"
)

// addresses is a white list.
type addresses []addressRange

type addressRange struct{ first, last netip.Addr }

func (list addresses) contains(addr netip.Addr) bool {
	return slices.ContainsFunc(list, func(r addressRange) bool { return !addr.Less(r.first) && !r.last.Less(addr) })
}

// everywhere spans both families, since IPv4 sorts before IPv6.
var everywhere = addressRange{netip.IPv4Unspecified(), netip.MustParseAddr("ffff" + strings.Repeat(":ffff", 7))}

// parseAddresses parses "*", "a,b", "10.0.0.{1,3}", "192.168.*.*", "192.168.1-9.*" and their IPv6 forms.
func parseAddresses(text string) (list addresses, ok bool) {
	if text == "*" || text == "*.*.*.*" || text == "*:*:*:*:*:*:*:*" {
		return addresses{everywhere}, true
	}
	head := ""
	if inner, braced := strings.CutSuffix(text, "}"); braced {
		if head, text, ok = strings.Cut(inner, "{"); !ok {
			return nil, false
		}
	}
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		r, ok := parseRange(head + item)
		if !ok {
			return nil, false
		}
		list = append(list, r)
	}
	return list, true
}

// parseRange parses an address in which one part may be a range or an asterisk, with only asterisks after it.
func parseRange(text string) (addressRange, bool) {
	separator, highest, size := ".", "255", 4
	if strings.Contains(text, ":") {
		separator = ":"
		highest = "ffff"
		size = 8
	}
	first := strings.SplitN(text, separator, size+2)
	for strings.HasSuffix(text, "*") && !strings.Contains(text, "::") && len(first) < size {
		first = append(first, "*")
	}
	last, open := slices.Clone(first), false
	for i, part := range first {
		low, high, ranged := strings.Cut(part, "-")
		switch {
		case part == "*" && i > 0:
			first[i] = "0"
			last[i] = highest
			open = true
		case open:
			return addressRange{}, false
		case ranged && low != "" && high != "":
			first[i] = low
			last[i] = high
			open = true
		}
	}
	from, errFrom := netip.ParseAddr(strings.Join(first, separator))
	to, errTo := netip.ParseAddr(strings.Join(last, separator))
	r := addressRange{from.Unmap().WithZone(""), to.Unmap().WithZone("")}
	return r, errFrom == nil && errTo == nil && r.first.Is4() == r.last.Is4() && !r.last.Less(r.first)
}
