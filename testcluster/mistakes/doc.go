// Package mistakes tests that no ordinary mistake of an operator destroys intact data. It has only tests.
package mistakes
