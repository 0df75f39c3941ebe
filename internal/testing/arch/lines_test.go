package arch

import (
	"go/ast"
	"go/token"
	"slices"
	"testing"
)

func TestLines_SayOneThing(t *testing.T) {
	list, set := files(t)
	for _, f := range list {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if advice := packed(n); advice != "" {
				t.Errorf("%s:%d: %s", f.path, set.Position(n.Pos()).Line, advice)
			}
			return true
		})
	}
}

// packed says how to unpack a node that does several things. It returns "" for any other.
func packed(n ast.Node) string {
	switch n := n.(type) {
	case *ast.IfStmt:
		if hidesChange(n.Init) {
			return "move the statement out of the head of the if"
		}
	case *ast.AssignStmt:
		if n.Tok == token.ASSIGN && len(n.Rhs) >= 3 {
			return "give each assignment a line"
		}
	case *ast.BinaryExpr:
		if n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)) {
			return "put brackets around the && within the ||"
		}
	}
	return ""
}

// hidesChange reports whether the head of an if changes state. It may assign the err or ok that it tests.
func hidesChange(init ast.Stmt) bool {
	switch s := init.(type) {
	case *ast.ExprStmt, *ast.IncDecStmt:
		return true
	case *ast.AssignStmt:
		return slices.ContainsFunc(s.Lhs, isField) && !slices.ContainsFunc(s.Lhs, isVerdict)
	}
	return false
}

func isAnd(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	return ok && b.Op == token.LAND
}

func isField(e ast.Expr) bool {
	_, ok := e.(*ast.SelectorExpr)
	return ok
}

func isVerdict(e ast.Expr) bool {
	name, ok := e.(*ast.Ident)
	return ok && (name.Name == "err" || name.Name == "ok")
}
