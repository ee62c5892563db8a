// Folder of an exported record: its files, and reading them; each one is checked against SHA256SUMS. One thread.
//
//   SHA256SUMS         every other file's SHA-256, as sha256sum writes it; written last
//   checkpoint         size and root of the log, signed by the exporting peer; checkpoint.vkey has its key
//   tile/..            the log (ledger/record/tlog.h)
//   certificates       of heights 1, 2 ..: slices
//   charter, members   the mesh's charter; its members' certificates, slices ascending by id
//   council            the members' decisions on the run (decided.h); missing if there were none
//   objects/HASH       an object's parts, one after the other; objects/HASH.index has their sizes and hashes
#ifndef LLM_RECORD_FOLDER_H
#define LLM_RECORD_FOLDER_H

#include "ledger/record/checkpoint.h"
#include "llm/record/record.h"
#include "store/object.h"

#define RECORD_SUMS         "SHA256SUMS"
#define RECORD_CHECKPOINT   "checkpoint"
#define RECORD_KEY          "checkpoint.vkey"
#define RECORD_CERTIFICATES "certificates"
#define RECORD_CHARTER      "charter"
#define RECORD_MEMBERS      "members"
#define RECORD_COUNCIL      "council"
enum { RECORD_FILE_NAME = 96, RECORD_SUM_SIZE = 32 };

void record_object_name(const struct core_hash *root, bool index, char out[RECORD_FILE_NAME]);

struct record_folder {
    const char *path;
    struct record_sum {
        char name[RECORD_FILE_NAME];
        uint8_t sum[RECORD_SUM_SIZE];
        bool used;
    } * sums;
    uint32_t sum_count;
    struct slice *files;  // mapped, or small ones read; released when the folder is closed
    uint32_t file_count;
    struct record record;
    struct checkpoint checkpoint;
    char why[RECORD_WHY_SIZE];  // set after VERIFY_FAILED
};

// Checks everything except the meaning of the entries, which record_tell checks. NOT_FOUND: there is no folder;
// VERIFY_FAILED. Close the folder in any case.
CORE_MUST_USE enum core_err record_folder_open(struct record_folder *f, const char *path);
void record_folder_close(struct record_folder *f);
// Does the log continue an older checkpoint of it? VERIFY_FAILED; NOT_FOUND: there is no such file.
CORE_MUST_USE enum core_err record_folder_since(struct record_folder *f, const char *checkpoint);
// Loads a whole object into memory that the folder owns.
CORE_MUST_USE enum core_err record_folder_object(struct record_folder *f, const struct core_hash *root,
                                                 struct object_index *index, struct slice *bytes);

#endif
