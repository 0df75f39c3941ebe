package remoting

import "strconv"

// decodeJSON reads a JSON header. It is as tolerant as RocketMQ: unknown fields are
// skipped, numbers may be strings, extFields' values may be of any type.
func decodeJSON(header []byte, cmd *Command) error {
	s := scanner{b: header, scratch: &cmd.Ext.scratch}
	if !s.consume('{') {
		return s.fail("an object")
	}
	if s.consume('}') {
		return s.end()
	}
	for !s.compactMembers(cmd) {
		key, err := s.text()
		if err != nil {
			return err
		}
		if !s.consume(':') {
			return s.fail("a colon")
		}
		if err := decodeJSONField(&s, key, cmd); err != nil {
			return err
		}
		if s.consume(',') {
			continue
		}
		if s.consume('}') {
			break
		}
		return s.fail("a comma or the end of the object")
	}
	return s.end()
}

func decodeJSONField(s *scanner, key []byte, cmd *Command) (err error) {
	switch string(key) {
	case "code":
		cmd.Code, err = s.int32()
	case "version":
		cmd.Version, err = s.int32()
	case "opaque":
		cmd.Opaque, err = s.int32()
	case "flag":
		cmd.Flag, err = s.int32()
	case "language":
		var name []byte
		if name, err = s.value(); err == nil {
			cmd.Language = languageOf(name)
		}
	case "remark":
		var remark []byte
		if remark, err = s.value(); err == nil && len(remark) > 0 {
			cmd.Remark = string(remark)
		}
	case "extFields":
		err = decodeJSONExt(s, &cmd.Ext)
	default:
		_, err = s.value()
	}
	return err
}

func decodeJSONExt(s *scanner, ext *Fields) error {
	if !s.consume('{') {
		v, err := s.value()
		if err == nil && v != nil {
			return s.fail("extFields as an object")
		}
		return err
	}
	if s.consume('}') {
		return nil
	}
	for {
		if s.compactFields(ext) {
			return nil
		}
		key, err := s.text()
		if err != nil {
			return err
		}
		if !s.consume(':') {
			return s.fail("a colon")
		}
		value, err := s.value()
		if err != nil {
			return err
		}
		if value != nil {
			ext.take(key, value)
		}
		if s.consume(',') {
			continue
		}
		if s.consume('}') {
			return nil
		}
		return s.fail("a comma or the end of extFields")
	}
}

// jsonHead is the input of appendJSONHeader, which writes the keys alphabetically as RocketMQ does.
type jsonHead struct {
	code, flag, opaque int32
	language           string
	version            int32
	remark             string
	ext                *ExtWriter
}

func appendJSONHeader(dst []byte, h jsonHead) []byte {
	dst = append(dst, `{"code":`...)
	dst = strconv.AppendInt(dst, int64(h.code), 10)
	if h.ext != nil && h.ext.present {
		dst = append(dst, `,"extFields":{`...)
		dst = append(dst, h.ext.buf...)
		dst = append(dst, '}')
	}
	dst = append(dst, `,"flag":`...)
	dst = strconv.AppendInt(dst, int64(h.flag), 10)
	dst = append(dst, `,"language":"`...)
	dst = append(dst, h.language...)
	dst = append(dst, `","opaque":`...)
	dst = strconv.AppendInt(dst, int64(h.opaque), 10)
	if h.remark != "" {
		dst = append(dst, `,"remark":`...)
		dst = AppendJSONString(dst, h.remark)
	}
	dst = append(dst, `,"serializeTypeCurrentRPC":"JSON","version":`...)
	dst = strconv.AppendInt(dst, int64(h.version), 10)
	return append(dst, '}')
}
