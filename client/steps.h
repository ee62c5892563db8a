// Steps, as the library's kernels and the Python package call them. libmycel exports these functions for the package
// that it comes with; they may change with each release. Any thread.
#ifndef CLIENT_STEPS_H
#define CLIENT_STEPS_H

#include "client/frame.h"
#include "client/mycel.h"

// Writes `count` rows or items from `first` on to the empty file. It is called whenever a holder lacks them, by a
// thread that waits for a step, until the collection and all that were made from it are closed. False: it failed.
// A last call, with the file -1, says that `context` may be freed.
typedef bool mycel_shard_writer(void *context, uint64_t first, uint64_t count, int file);
// Gets a shard's bytes or value, which is valid during the call. `member` made it.
typedef void mycel_shard_reader(void *context, uint32_t shard, const uint8_t member[32], const void *data,
                                size_t bytes);

struct mycel_step {
    uint32_t kind, flags;  // enum frame_kind, enum frame_step_flag
    uint64_t program;  // equal for steps of about equal cost, which the same members can run; 0: the first input says
    uint32_t shards;   // if all inputs are whole
    uint64_t rows;     // .. or instead the rows of its outputs, which are cut as any rows are
    uint32_t input_count, output_count, member_count;
    struct mycel_collection *const *inputs;
    const uint64_t *output_row_bytes;   // 0: items
    struct mycel_collection **outputs;  // answer: new collections, cut as the inputs are
    const uint8_t *members;             // 32 bytes each: only these take part; none: all lenders
    const void *arguments;
    size_t argument_bytes;
    void (*note)(void *context, const uint8_t member[32], uint32_t what, const void *data, size_t bytes);  // or NULL
    mycel_shard_reader *each;  // gets the values, with FRAME_STEP_EACH
    void *context;
    // ---- answers ----
    void *data;  // the total, or with `faulted` the kind's report; free it by mycel_free
    size_t bytes;
    uint32_t faulted, shard;
    uint8_t member[32];  // where the shard faulted
};

// `form`: enum frame_form. No bytes travel before a step needs them.
int mycel_collection_open(struct mycel *m, uint32_t form, uint64_t count, uint64_t bytes, mycel_shard_writer *write,
                          void *context, struct mycel_collection **out);
// A member that offers data to this one. Valid during the callback.
struct mycel_holder {
    uint8_t member[32];
    const char *name;
    const char *missing;  // why it has no shard; NULL: it has `shard`
    uint32_t shard;
    uint64_t bytes, version;
};

// Opens the offers of a name as a collection with an item for each holder, in the order of their names.
// `holders`: names or ids with commas between them; NULL: all. `flags`: enum frame_offers_flag. `each` may be NULL.
// NOT_FOUND; MEMBER_LOST and MISMATCH name a holder that is missing, or whose files have changed.
int mycel_offers_open(struct mycel *m, const char *name, const char *holders, uint32_t flags,
                      void (*each)(void *context, const struct mycel_holder *holder), void *context,
                      struct mycel_collection **out);
// Runs a step to its end. A fault is no error here, since only the kind can explain it: see `faulted`.
int mycel_step(struct mycel *m, struct mycel_step *step);
// Fetches all shards, in any order.
int mycel_collection_read(struct mycel_collection *c, mycel_shard_reader *each, void *context);

// Appends a stand-in for the collection to a file: its size, its first shard if this program has that, and zeros.
// `is_blank` says that it has only zeros.
int mycel_collection_sample(struct mycel_collection *c, int file, uint32_t *is_blank);
uint32_t collection_form(const struct mycel_collection *c, uint64_t *row_bytes);  // enum frame_form; a whole is one row

// Frees the collections of a connection that is being closed.
void collections_free(struct mycel *m);

#endif
