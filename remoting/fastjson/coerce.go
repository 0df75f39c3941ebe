package fastjson

import (
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"reflect"
	"strconv"
	"strings"
	"unsafe"

	jsoniter "github.com/json-iterator/go"
	"github.com/modern-go/reflect2"
)

// coercion makes a jsoniter API convert values to the type of their target, as fastjson does.
type coercion struct{ jsoniter.DummyExtension }

// DecorateDecoder implements jsoniter.Extension.
func (*coercion) DecorateDecoder(t reflect2.Type, strict jsoniter.ValDecoder) jsoniter.ValDecoder {
	typ := t.Type1()
	switch reflect.New(typ).Interface().(type) {
	case json.Unmarshaler, encoding.TextUnmarshaler, *[]byte:
		return strict
	}
	switch typ.Kind() {
	case reflect.String:
		return stringDecoder{}
	case reflect.Bool:
		return scalarDecoder{typ, setBool}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return scalarDecoder{typ, setInt}
	case reflect.Float32, reflect.Float64:
		return scalarDecoder{typ, setFloat}
	case reflect.Slice, reflect.Map, reflect.Struct:
		return containerDecoder{strict, typ.Kind() == reflect.Slice}
	}
	return strict
}

// UpdateStructDescriptor implements jsoniter.Extension.
func (*coercion) UpdateStructDescriptor(s *jsoniter.StructDescriptor) {
	for _, binding := range s.Fields {
		if names, ok := binding.Field.Tag().Lookup("enum"); ok && binding.Field.Type().Kind() == reflect.String {
			binding.Decoder = stringDecoder{enum: strings.Split(names, ",")}
		}
	}
}

// readText returns a string's content, "" for null, and the JSON of any other value.
func readText(iter *jsoniter.Iterator) string {
	switch iter.WhatIsNext() {
	case jsoniter.StringValue, jsoniter.NilValue:
		return iter.ReadString()
	case jsoniter.NumberValue:
		return string(iter.ReadNumber())
	}
	return string(iter.SkipAndReturnBytes())
}

// stringDecoder accepts any value. For an enum it resolves ordinals and names in any case.
type stringDecoder struct{ enum []string }

func (d stringDecoder) Decode(ptr unsafe.Pointer, iter *jsoniter.Iterator) {
	text := readText(iter)
	for i, name := range d.enum {
		if text == strconv.Itoa(i) || strings.EqualFold(text, name) {
			text = name
		}
	}
	if d.enum != nil && text != "" && strings.Trim(text, "-0123456789") == "" {
		iter.ReportError("enum", fmt.Sprintf("%.40s is not an ordinal of %v", text, d.enum))
	}
	*(*string)(ptr) = text
}

// scalarDecoder reads a number or a boolean, which may be quoted or the only element of an array.
type scalarDecoder struct {
	typ reflect.Type
	set func(v reflect.Value, text string) bool
}

func (d scalarDecoder) Decode(ptr unsafe.Pointer, iter *jsoniter.Iterator) {
	text := readText(iter)
	if len(text) > 2 && text[0] == '[' && !strings.Contains(text, ",") {
		text = strings.Trim(text, `["]`)
	}
	switch strings.ToLower(text) {
	case "", "null", "false":
		text = "0"
	case "true":
		text = "1"
	}
	if !d.set(reflect.NewAt(d.typ, ptr).Elem(), strings.ReplaceAll(text, ",", "")) {
		iter.ReportError("convert", fmt.Sprintf("%.40q is not a valid %s", text, d.typ.Kind()))
	}
}

func setBool(v reflect.Value, text string) bool {
	v.SetBool(text == "1" || text == "Y")
	return text == "Y" || text == "N" || strings.Trim(text, "-0123456789") == ""
}

// setInt truncates fractions.
func setInt(v reflect.Value, text string) bool {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		f, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(f) || math.Abs(f) >= math.MaxInt64 {
			return false
		}
		n = int64(f)
	}
	v.SetInt(n)
	return !v.OverflowInt(n)
}

func setFloat(v reflect.Value, text string) bool {
	f, err := strconv.ParseFloat(text, v.Type().Bits())
	v.SetFloat(f)
	return err == nil
}

// containerDecoder reads an empty string as no value, and a single element as a list of one.
type containerDecoder struct {
	strict jsoniter.ValDecoder
	list   bool
}

func (d containerDecoder) Decode(ptr unsafe.Pointer, iter *jsoniter.Iterator) {
	if next := iter.WhatIsNext(); next != jsoniter.StringValue && (next != jsoniter.ObjectValue || !d.list) {
		d.strict.Decode(ptr, iter)
		return
	}
	value := iter.SkipAndReturnBytes()
	if string(value) == `""` {
		return
	}
	if d.list {
		value = fmt.Appendf(nil, "[%s]", value)
	}
	inner := iter.Pool().BorrowIterator(value)
	defer iter.Pool().ReturnIterator(inner)
	d.strict.Decode(ptr, inner)
	if inner.Error != nil && inner.Error != io.EOF {
		iter.Error = inner.Error
	}
}
