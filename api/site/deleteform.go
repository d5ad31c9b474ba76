package site

import "html/template"

// DeleteForm holds the data of the templates "deletecard", "deletebutton" and "deletefields". Package deletion words it.
type DeleteForm struct {
	Action    string // path that the form posts to; "": the page itself
	Do        string
	Subject   string // what is deleted
	Statement string // whether that can be undone, without the final period
	Terms     template.HTML
	IsFinal   bool
	IsOpen    bool // the form was just refused
	Option    DeleteOption
}

// DeleteOption is the checkbox that makes a deletion permanent. Without a Value, the form has none.
type DeleteOption struct {
	Value, Label string
	Note         string // what it includes, without the final period; may be empty
	IsChosen     bool
}
