// Title of a mesh: its name as people write it, such as "Moorhühner Krummbach", in Punycode (RFC 3492) within the
// letters that a charter allows. The charter's name is then such as "xn--Moorhhner_Krummbach-99b".
// Pure; any thread.
//
//   ' ' is '_', and ASCII signs are their fullwidth forms (U+FF01 and on), which Punycode encodes
#ifndef MESH_IDENTITY_MESH_TITLE_H
#define MESH_IDENTITY_MESH_TITLE_H

#include <stdbool.h>

#include "mesh/identity/charter.h"

enum { MESH_TITLE_SIZE = 4 * CHARTER_NAME_MAX + 1 };

// A valid title isn't empty, is plain text (core/text.h), and fits into a name. A title that is a valid name is its own
// name. False: it isn't valid.
bool mesh_title_encode(const char *title, char name[CHARTER_NAME_MAX + 1]);
// The title of any valid name; the name itself, if no title has that name.
void mesh_title_decode(const char *name, char title[MESH_TITLE_SIZE]);

#endif
