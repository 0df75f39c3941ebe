package promise

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

const module = "github.com/wheelmq/wheelmq"

// publicPackages are promised whole, but for remoting, of which only the constants are.
var publicPackages = []string{".", "./wheelmqtest", "./config", "./control", "./fault", "./health", "./remoting"}

func TestGoPackages(t *testing.T) {
	t.Parallel()
	var api goAPI
	for _, pkg := range compile(t, publicPackages...) {
		for _, name := range pkg.Scope().Names() {
			object := pkg.Scope().Lookup(name)
			if _, constant := object.(*types.Const); object.Exported() && (constant || pkg.Name() != "remoting") {
				api.addObject(pkg.Name()+"."+name, object)
			}
		}
	}
	keeps(t, "go.txt", api)
}

// compile returns the packages that match the patterns, except for commands and those with only tests.
func compile(t *testing.T, patterns ...string) (list []*types.Package) {
	const format = `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}} {{.Export}}{{end}}`
	compiled := make(map[string]string)
	for _, line := range lines(output(t, "go", append([]string{"list", "-C", *source, "-export", "-f", format}, patterns...)...)) {
		name, file, _ := strings.Cut(line, " ")
		compiled[name] = file
	}
	open := func(name string) (io.ReadCloser, error) { return os.Open(compiled[name]) }
	packages := importer.ForCompiler(token.NewFileSet(), "gc", open)
	for name := range compiled {
		list = append(list, require.Value(packages.Import(name))(t))
	}
	return list
}

// goAPI has one line for each fact that a program can depend on.
type goAPI []string

func (a *goAPI) add(words ...string) { *a = append(*a, strings.Join(words, " ")) }

func (a *goAPI) addObject(name string, object types.Object) {
	switch object := object.(type) {
	case *types.Const:
		a.add(name, "const", typeText(object.Type()), "=", object.Val().ExactString())
	case *types.TypeName:
		a.addType(name, object.Type())
	default:
		a.add(name, typeText(object.Type()))
	}
}

func (a *goAPI) addType(name string, t types.Type) {
	switch under := t.Underlying().(type) {
	case *types.Struct:
		a.add(name, "struct")
		a.addFields(name, under)
	case *types.Interface: // a new method breaks its implementations
		a.add(name, "interface of", fmt.Sprint(under.NumMethods()))
	default:
		a.add(name, "type", typeText(under))
	}
	onValue := types.NewMethodSet(t)
	for receiver, set := range map[string]*types.MethodSet{"value": onValue, "pointer": types.NewMethodSet(types.NewPointer(t))} {
		for m := range set.Methods() {
			if m.Obj().Exported() {
				a.add(name+"."+m.Obj().Name(), "on", receiver, typeText(m.Type()))
			}
		}
	}
}

func (a *goAPI) addFields(name string, s *types.Struct) {
	for i := range s.NumFields() {
		field := s.Field(i)
		if !field.Exported() {
			continue
		}
		words := []string{name + "." + field.Name(), typeText(field.Type())}
		if field.Embedded() {
			words = append(words, "embedded")
		}
		if member, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ","); member != "" {
			words = append(words, "json:"+member)
		}
		a.add(words...)
	}
}

// typeText omits the names of parameters and results.
func typeText(t types.Type) string { return types.TypeString(unnamed(t), (*types.Package).Name) }

func unnamed(t types.Type) types.Type {
	f, ok := t.(*types.Signature)
	if !ok {
		return t
	}
	strip := func(tuple *types.Tuple) *types.Tuple {
		var list []*types.Var
		for v := range tuple.Variables() {
			list = append(list, types.NewParam(token.NoPos, nil, "", unnamed(v.Type())))
		}
		return types.NewTuple(list...)
	}
	return types.NewSignatureType(nil, nil, nil, strip(f.Params()), strip(f.Results()), f.Variadic())
}

func TestJavaClasses(t *testing.T) {
	t.Parallel()
	peer.RequireTools(t, "java", "javac")
	modules := require.Value(filepath.Glob(filepath.Join(*source, "java", "wheelmq-*", "src", "main", "java")))(t)
	args := append([]string{"-XX:TieredStopAtLevel=1", "PublicMembers.java"}, modules...)
	keeps(t, "java.txt", lines(output(t, "java", args...)))
}
