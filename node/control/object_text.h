// JSON text of an object of the store (docs/reference/json.md). Written directly, since for a list of 100,000 objects
// most of the time would go to jansson. Loop's thread.
#ifndef NODE_CONTROL_OBJECT_TEXT_H
#define NODE_CONTROL_OBJECT_TEXT_H

#include <stdio.h>

#include "mesh/store/keep/keep.h"

enum { QUOTED_MEMBER = 6 * 64 + 3 };  // a name of up to 63 bytes as a JSON string, each of them escaped

struct object_text {
    const struct keep *keep;
    // Returns a member's name as a JSON string with quotes, valid until the next call.
    const char *(*member)(void *context, const struct core_id *id);
    void *context;
    struct keep_claim *claims;  // room for the claims on one object
    uint32_t room;
};

// Writes one object; false: no memory.
bool object_text_write(struct object_text *t, const struct keep_object *o, FILE *out);
void object_text_close(struct object_text *t);

#endif
