package locale

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// shown names the code whose texts reach a page: a directory, a file, or a function or variable of a directory. Health
// checks and findings are found without a row, and so are the functions that return a text to any of these.
var shown = []string{
	"admin/explain", "admin:PauseText", "admin:CheckDeletion", "admin/start.go", "admin/pace.go",
	"internal/model/finding", "internal/model/lane:Warning", "internal/model/lane:WaitingText", "internal/base/notice:kinds",
	"internal/text/instant", "internal/text/duration",
	"internal/app/operations/cluster.go", "internal/app/operations/view.go", "internal/app/operations/outsiders.go",
	"broker/replica/report.go", "broker/timer:problem", "broker/timer:Overdue", "broker/schedule:Overdue", "broker/watchdog:poll",
	"broker/pop:damaged", "broker/due:whyOrphaned", "store/space.go", "internal/disk/declared:Files", "broker/internal/state/inventory:Reasons",
	"admin:ErrAbsent", "control:ErrDown", "broker/internal/cluster/peers/call.go", "broker/internal/cluster/peers:exchange", "broker/internal/cluster/homes/survey.go",
	"broker/filter/sql", "broker/filter/compile.go", "broker/topic/system.go", "broker/topic/ttl.go",
	"broker/attribute/attribute.go", "broker/attribute/edits.go", "broker/processor/topic_admin.go", "admin/put_topic.go",
	"broker/subscription/table.go", "broker/subscription/pace.go", "broker/subscription/lane.go",
}

// unshown are the directories whose health reasons only commands print.
var unshown = regexp.MustCompile(`^(cmd|admin/doctor|test|tools|console)(/|$)`)

func TestEverySentenceOfTheServerIsTranslated(t *testing.T) {
	zh := Locale{Chinese, time.UTC}
	sentences := findSentences(t, "../..")
	for sentence, place := range sentences {
		for _, form := range expand(sentence) {
			if got := zh.newReader().read(form); got.letters != countLetters(form) {
				t.Errorf("%s: zh_server.txt lacks %q, which reads %q", place, sentence, got.text)
				break
			}
		}
	}
	assert.AtLeast(t, len(sentences), 200, "only this many sentences were found")
}

func TestEveryKeyIsDescribedInChinese(t *testing.T) {
	used := make(map[string]bool)
	for _, e := range config.Default().Entries() {
		used[e.Doc] = true
		if e.Doc != "" && (Locale{Language: Chinese}).KeyDescription(e.Doc) == e.Doc {
			t.Errorf("%s: zh_keys.txt lacks %q", e.Key, e.Doc)
		}
	}
	for text := range keyDescriptions() {
		assert.True(t, used[text], "no key has the description %q", text)
	}
}

// A declaration is a function, a constant or a variable.
type declaration struct {
	name, file string
	node       ast.Node
	givesText  bool
}

// findSentences returns the texts that pages can show, with a sample in the place of each argument, and where they stand.
func findSentences(t *testing.T, root string) map[string]string {
	files, sentences := token.NewFileSet(), make(map[string]string)
	unused := slices.Clone(shown)
	for dir, declarations := range parseTree(t, files, root) {
		var todo []*declaration
		for _, d := range declarations {
			for _, part := range registeredParts(d.node) {
				sentences[part+": 7"] = d.file
			}
			isRow := func(row string) bool { return row == dir || row == d.file || row == dir+":"+d.name }
			if slices.ContainsFunc(shown, isRow) || (!unshown.MatchString(dir) && reportsHealth(d.node)) {
				todo = append(todo, d)
				unused = slices.DeleteFunc(unused, isRow)
			}
		}
		for i := 0; i < len(todo); i++ {
			eachText(todo[i].node, func(at token.Pos, text string) { sentences[text] = files.Position(at).String() }, func(name string) {
				for _, d := range declarations {
					mayBeAnother := (name == "String" || name == "Error") && d.file != todo[i].file
					if d.name == name && d.givesText && !mayBeAnother && !slices.Contains(todo, d) {
						todo = append(todo, d)
					}
				}
			})
		}
	}
	assert.Len(t, unused, 0, "no code is named")
	return sentences
}

func parseTree(t *testing.T, files *token.FileSet, root string) map[string][]*declaration {
	byDir := make(map[string][]*declaration)
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != root && (strings.HasPrefix(entry.Name(), ".") || strings.HasPrefix(entry.Name(), "test")) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		if err == nil {
			name = strings.TrimPrefix(filepath.ToSlash(name), root+"/")
			byDir[path.Dir(name)] = append(byDir[path.Dir(name)], declarationsOf(name, file)...)
		}
		return err
	})
	require.NoError(t, err)
	return byDir
}

func declarationsOf(name string, file *ast.File) (list []*declaration) {
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			results := decl.Type.Results
			givesText := results != nil && slices.ContainsFunc(results.List, func(f *ast.Field) bool { return nameOf(f.Type) == "string" })
			list = append(list, &declaration{decl.Name.Name, name, decl, givesText})
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				if value, ok := spec.(*ast.ValueSpec); ok {
					list = append(list, &declaration{value.Names[0].Name, name, value, true})
				}
			}
		}
	}
	return list
}

// nameOf returns the text of a name such as fmt.Sprintf, as far as it consists of names.
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return nameOf(e.X) + "." + e.Sel.Name
	}
	return ""
}

func reportsHealth(node ast.Node) (found bool) {
	for n := range ast.Preorder(node) {
		if e, ok := n.(*ast.SelectorExpr); ok {
			found = found || nameOf(e) == "health.Degraded" || nameOf(e) == "health.Down" || nameOf(e.X) == "finding"
		}
	}
	return found
}

// registeredParts returns the names under which a declaration adds checks to the health report.
func registeredParts(node ast.Node) (names []string) {
	for n := range ast.Preorder(node) {
		call, ok := n.(*ast.CallExpr)
		if ok && len(call.Args) == 2 && registers.MatchString(nameOf(call.Fun)) && constant(call.Args[0]) != "" {
			names = append(names, constant(call.Args[0]))
		}
	}
	return names
}

var (
	registers = regexp.MustCompile(`\.Register(Serving)?$`)
	// notForPages matches the calls whose texts go to the log or to the metrics, or are only searched for.
	notForPages = regexp.MustCompile(`\.(Debug|Info|Warn|Error|Log|WithField|WithFields|MustCompile)$|^metrics\.|^panic$|^strings\.Contains$`)
	isProse     = regexp.MustCompile(`[a-z]{2}[,:;]? | [a-z]{2}`)
	isTable     = regexp.MustCompile(`2006|^(us|ms|s|m|h|d|w) `) // layouts of times, and names of units
	anyVerb     = regexp.MustCompile(`%[-+#.\d\[\]]*[a-z%]`)
)

// eachText visits the sentences below a node, and the names that it uses.
func eachText(node ast.Node, visit func(token.Pos, string), use func(name string)) {
	var walk func(ast.Node) bool
	walk = func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && notForPages.MatchString(nameOf(call.Fun)) {
			return false
		}
		if field, ok := n.(*ast.KeyValueExpr); ok && nameOf(field.Key) == "Help" {
			return false
		}
		if name, ok := n.(*ast.Ident); ok {
			use(name.Name)
		}
		e, ok := n.(ast.Expr)
		if !ok || !isText(e) {
			return true
		}
		text := sample(e, func(argument ast.Expr) { ast.Inspect(argument, walk) })
		if isProse.MatchString(text) && !isTable.MatchString(text) {
			visit(e.Pos(), text)
		}
		return false
	}
	ast.Inspect(node, walk)
}

func isText(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return e.Kind == token.STRING
	case *ast.BinaryExpr:
		return e.Op == token.ADD && (isText(e.X) || isText(e.Y))
	case *ast.CallExpr:
		return nameOf(e.Fun) == "plural.Count" || hasFormat(e)
	}
	return false
}

// hasFormat reports whether the arguments of a call are a format and its values.
func hasFormat(call *ast.CallExpr) bool {
	return len(call.Args) > 1 && anyVerb.MatchString(constant(call.Args[0]))
}

// constant returns the text of a literal or of a sum of literals, or else "".
func constant(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // a number has no text
		return text
	case *ast.BinaryExpr:
		if x, y := constant(e.X), constant(e.Y); x != "" && y != "" {
			return x + y
		}
	}
	return ""
}

// sample writes a text out, with 7 for each part that is not known. It passes those parts to other.
func sample(e ast.Expr, other func(ast.Expr)) string {
	if !isText(e) {
		other(e)
		return "7"
	}
	switch e := e.(type) {
	case *ast.BinaryExpr:
		return sample(e.X, other) + sample(e.Y, other)
	case *ast.CallExpr:
		if hasFormat(e) {
			return fill(constant(e.Args[0]), e.Args[1:], other)
		}
		one, many, both := strings.Cut(sample(e.Args[1], other), "|")
		if !both {
			many = one + "s"
		}
		return "7 {" + one + "|" + many + "}"
	}
	return fill(constant(e), nil, other)
}

func fill(format string, arguments []ast.Expr, other func(ast.Expr)) string {
	return anyVerb.ReplaceAllStringFunc(format, func(verb string) string {
		if verb == "%%" {
			return "%"
		}
		value := "7"
		if len(arguments) > 0 {
			value, arguments = sample(arguments[0], other), arguments[1:]
		}
		if verb == "%q" {
			return `"7"`
		}
		return value
	})
}
