// Lending settings: the resources that this peer's owner lends, with their limits. `up` and mycel.conf set them at the
// start (node_options); `lend` changes them while the peer runs. That change survives restarts, until `up` or
// mycel.conf set another value than before: the latest change counts.
//
//   given --`lend`--> said, which overrides given --> the options that all parts read
//   HOME/lending      {"given": HASH, "said": {..}}
//
// Loop's thread.
#ifndef NODE_LENDING_H
#define NODE_LENDING_H

#include <jansson.h>
#include <stdbool.h>

#include "core/error.h"

struct home;
struct node_options;
struct work_parts;

enum { LENDING_WHY = 512 };

struct lending {
    struct node_options *options;  // the node's options
    struct node_options *given;
    json_t *changes;  // the changes made by `lend`, with the fields in lending.c; options point into it
    bool nothing;     // `lend none`: computes only for its owner
};

// Restores earlier changes by `lend`. `options` are the given ones.
CORE_MUST_USE enum core_err lending_open(struct lending *l, struct node_options *options, const struct home *home);
void lending_close(struct lending *l);
// Drops all changes by `lend`. False: there were none.
bool lending_forget(struct lending *l, const struct home *home);

// `wish`: fields of the verb `lend` (docs/reference/json.md); missing fields stay as they are. USAGE: nothing changed,
// and `why` has a sentence. With any other error the change is in force, but couldn't be saved.
CORE_MUST_USE enum core_err lending_change(struct lending *l, const struct work_parts *p, const json_t *request,
                                           char why[LENDING_WHY]);
// The same for lending_forget.
void lending_change_back(struct lending *l, const struct work_parts *p);
json_t *lending_json(const struct lending *l);

#endif
