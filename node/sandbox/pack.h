// A folder as one stream of bytes, which is the same for the same files: the form of an object in the store. Devices
// and sockets are left out, and so are links, unless a filter takes them. One thread.
//
//   "mycel folder v1\n" | u32 count | count * (u8 kind | u64 size | slice path) | the files' bytes, in that order
//   kind 0 file, 1 program, 2 folder; paths inside the folder, ascending by bytes, parts separated by '/'
#ifndef NODE_SANDBOX_PACK_H
#define NODE_SANDBOX_PACK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "node/sandbox/folder.h"

enum { PACK_NAME_SIZE = 256, PACK_ONE_SIZE = 16 + 4 + 13 + PACK_NAME_SIZE };

struct pack_entry {
    char *path;  // inside the folder
    uint64_t size;
    uint8_t kind;
    int64_t changed_s, changed_ns;  // time of the last change when it was listed
    bool is_linked;                 // its path has a link, so ..
    struct file_identity identity;  // .. this tells that it still leads to the listed file
    const uint8_t *bytes;           // of pack_add; NULL: the file has them
};

struct pack {
    struct pack_entry *entries;
    size_t count, room;
    uint64_t size;  // size of the whole stream
    uint8_t *head;
    size_t head_size;
    size_t left_out;       // number of links, devices ..
    char first_left[256];  // .. and the first of them, by name
};

// Lists the folder. On an error `trouble` (256 bytes) names the unreadable file; REFUSED: this user may not read it.
CORE_MUST_USE enum core_err pack_list(struct pack *p, const char *folder, char *trouble);
// The same with a filter, which gets each path inside the folder. A link that it takes is listed as its target.
// INTERRUPTED: it has stopped the listing.
enum pack_choice { PACK_TAKE, PACK_SKIP, PACK_STOP };
typedef enum pack_choice pack_filter_fn(void *context, const char *inside);
CORE_MUST_USE enum core_err pack_list_filtered(struct pack *p, const char *folder, pack_filter_fn *choose,
                                               void *context, char *trouble);
// Adds a file with these bytes, which must outlive the pack, to a listed folder. EXISTS, NO_MEMORY.
CORE_MUST_USE enum core_err pack_add(struct pack *p, const char *path, struct slice bytes);
// Hashes the entries' names, sizes and times.
void pack_hash_listing(const struct pack *p, struct hash_state *state);
void pack_free(struct pack *p);
// Puts all listed entries into one more folder called `name`. NO_MEMORY.
CORE_MUST_USE enum core_err pack_under(struct pack *p, const char *name);
// Writes the beginning of a stream with a single file, whose `size` bytes must follow; returns its length. `name` is a
// file name of at most 255 bytes.
size_t pack_one(const char *name, uint64_t size, uint8_t out[PACK_ONE_SIZE]);
// Writes the stream. VERIFY_FAILED: a file has changed since it was listed (`trouble`).
CORE_MUST_USE enum core_err pack_write(const struct pack *p, const char *folder, int to, char *trouble);

// Is each part of an untrusted path a plain name, so that it can't lead outside?
bool pack_path_stays_inside(const char *path);
// Is the open file such a stream, read from its beginning?
bool pack_is(int fd);
// Does it have a single file? Gets its name, and the position of its bytes.
bool pack_only(int fd, char name[PACK_NAME_SIZE], uint64_t *at);
// Disk space that its files and folders take once unpacked, in whole blocks of `block` bytes; each takes one at least,
// since it needs an inode. 0: it can't be read, which pack_unfold reports.
uint64_t pack_disk_bytes(int fd, uint32_t block);
// Iterates over the files of an untrusted stream in memory.
// False: there are no more, or the rest is invalid; then `files` has failed.
struct pack_walk {
    struct reader head, files;
    uint32_t left;
    uint32_t others;  // folders that it has passed, and programs among its files
};
struct pack_walk pack_walk_over(struct slice stream);
bool pack_next_file(struct pack_walk *walk, struct slice *path, struct slice *bytes);
// Unpacks it into `folder`, which mustn't exist yet. MALFORMED: a path would lead outside.
CORE_MUST_USE enum core_err pack_unfold(int fd, const char *folder, char *trouble);

#endif
