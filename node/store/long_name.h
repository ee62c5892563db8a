// Names that are too long for the mesh's messages (INVENTORY_NAME_MAX), which happens soon with letters of three bytes.
// Such an object gets a short name, which any peer can derive from the long one:
//
//   町内会の総会議事録_令和五年四月十五日_最終版.txt  ->  町内会の総会議事録_令和五年四~8kq2mx7a.txt
//
// The object itself contains the long name: it is a folder stream (node/sandbox/pack.h) with one entry of that
// name. Any thread.
#ifndef NODE_STORE_LONG_NAME_H
#define NODE_STORE_LONG_NAME_H

#include <stdbool.h>

enum {
    LONG_NAME_SIZE = 256,  // including the zero: the maximum of file systems
    LONG_NAME_MOST = 64,   // maximum size of a name in the mesh
    LONG_NAME_SHORT = LONG_NAME_MOST + 1,
};

bool long_name_is(const char *name);
// Gets the object's name in the mesh: the name itself if it is short. False: it isn't a valid name.
bool long_name_short(const char *name, char out[LONG_NAME_SHORT]);

#endif
