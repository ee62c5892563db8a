// Folder of an exported record: its files, and reading them; each one is checked against SHA256SUMS. A reader holds a
// shared flock on the folder while it reads the log, since a follower replaces those files. One thread.
//
//   SHA256SUMS         every other file's SHA-256, as sha256sum writes it; written last
//   checkpoint         size and root of the log, signed by the exporting peer; checkpoint.vkey has its key
//   tile/..            the log (runs/ledger/record/tlog.h)
//   certificates       of heights 1, 2 ..: slices
//   charter, members   the mesh's charter; its members' certificates, slices ascending by id
//   council            the members' decisions on the run; missing if there were none
//   objects/HASH       an object's parts, one after the other; objects/HASH.index has their sizes and hashes
//
// A public run's record grows by appending (write.h), so it differs:
//   tile/certificates/..   in place of `certificates`: for each bundle of entries, a slice for each entry
//   sums/N                 further lines of SHA256SUMS, for files that never change
//   replacements           the signed replacements of the mesh's stewards: slices
//   latest, latest.index   the latest parameters, in the form of an object; model.gguf is their export
//   outer, outer.index     their outer momentum, for guests that use a followed record as a mirror
//   index.html             a page about the run
#ifndef RUNS_LEDGER_RECORD_FOLDER_H
#define RUNS_LEDGER_RECORD_FOLDER_H

#include "runs/ledger/record/checkpoint.h"
#include "runs/ledger/record/record.h"
#include "mesh/store/object.h"

#define RECORD_SUMS         "SHA256SUMS"
#define RECORD_CHECKPOINT   "checkpoint"
#define RECORD_KEY          "checkpoint.vkey"
#define RECORD_CERTIFICATES "certificates"
#define RECORD_CHARTER      "charter"
#define RECORD_MEMBERS      "members"
#define RECORD_COUNCIL      "council"
#define RECORD_REPLACEMENTS "replacements"
#define RECORD_LATEST       "latest"
#define RECORD_LATEST_INDEX "latest.index"
#define RECORD_OUTER        "outer"
#define RECORD_OUTER_INDEX  "outer.index"
#define RECORD_MODEL        "model.gguf"
#define RECORD_PAGE         "index.html"
#define RECORD_MORE_SUMS    "sums/"
enum { RECORD_FILE_NAME = 96, RECORD_SUM_SIZE = 32, RECORD_FILES_MAX = 1 << 20 };

void record_object_name(const struct core_hash *root, bool index, char out[RECORD_FILE_NAME]);
void record_certificates_name(const struct tlog_tile *bundle, char out[RECORD_FILE_NAME]);

// Reads or maps the whole of a regular file. Release it by record_file_free.
CORE_MUST_USE enum core_err record_file_read(int fd, uint64_t limit, struct slice *bytes);
void record_file_free(struct slice bytes);

struct record_folder {
    const char *path;
    struct record_sum {
        char name[RECORD_FILE_NAME];
        uint8_t sum[RECORD_SUM_SIZE];
        bool used;
        bool is_archived;   // it stands in one of sums/N
        struct slice held;  // a file that a follower replaces, as it was when the log was read
    } * sums;               // ascending by name
    uint32_t sum_count;
    struct slice *files;  // mapped, or small ones read; released when the folder is closed
    uint32_t file_count;
    struct record record;
    struct checkpoint checkpoint;
    struct slice note;          // the checkpoint's file, with all signatures
    char why[RECORD_WHY_SIZE];  // set after VERIFY_FAILED
};

// Checks everything except the meaning of the entries, which depends on the job's kind. NOT_FOUND: there is no folder;
// VERIFY_FAILED. Close the folder in any case.
CORE_MUST_USE enum core_err record_folder_open(struct record_folder *f, const char *path);
// The same without the objects, which are neither checked nor listed.
CORE_MUST_USE enum core_err record_folder_open_log(struct record_folder *f, const char *path);
CORE_MUST_USE enum core_err record_folder_check_objects(struct record_folder *f);  // the rest of record_folder_open
void record_folder_close(struct record_folder *f);
bool record_folder_lists(const struct record_folder *f, const char *name);  // in SHA256SUMS
bool record_folder_is_public(const struct record_folder *f);
// Loads a listed file into memory that the folder owns. VERIFY_FAILED, NO_MEMORY.
CORE_MUST_USE enum core_err record_folder_file(struct record_folder *f, const char *name, struct slice *bytes);
// Does the log continue an older checkpoint of it? VERIFY_FAILED; NOT_FOUND: there is no such file.
CORE_MUST_USE enum core_err record_folder_since(struct record_folder *f, const char *checkpoint);
// Requires the witness's cosignature on the checkpoint, and gets its Unix time. VERIFY_FAILED.
CORE_MUST_USE enum core_err record_folder_witnessed(struct record_folder *f, const struct checkpoint_witness *witness,
                                                    uint64_t *time_s);
// The hashes of the log's entries, which the caller frees. NULL: no memory.
struct tlog_hash *record_leaves(const struct record *r);
// Loads a whole object into memory that the folder owns.
CORE_MUST_USE enum core_err record_folder_object(struct record_folder *f, const struct core_hash *root,
                                                 struct object_index *index, struct slice *bytes);
// The same into memory that the caller releases by record_file_free.
CORE_MUST_USE enum core_err record_folder_take_object(struct record_folder *f, const struct core_hash *root,
                                                      struct slice *bytes);
// Loads RECORD_LATEST or RECORD_OUTER, which must be this object, into memory that the folder owns.
CORE_MUST_USE enum core_err record_folder_latest(struct record_folder *f, const char *name,
                                                 const struct core_hash *root, struct slice *bytes);

#endif
