// Helpers for writing SVG files.
#ifndef NODE_ATLAS_SVG_PARTS_H
#define NODE_ATLAS_SVG_PARTS_H

#include <stdio.h>

// Writes a number with one decimal, independent of the locale.
void atlas_svg_number(FILE *out, double value);
// ` name="value"`
void atlas_svg_attribute(FILE *out, const char *name, double value);
// Writes the opening tag of a picture of that size in pixels.
void atlas_svg_open(FILE *out, double width, double height);
// Writes printable ASCII, escaped for text and quoted attributes.
void atlas_svg_escaped(FILE *out, const char *text);

#endif
