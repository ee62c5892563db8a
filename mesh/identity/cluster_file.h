// Cluster file: the secret from which any number of machines become members of a cluster, without asking anybody. It
// holds the charter, an enrolment key with its certificate, the seeds, and settings for all machines. It is text, so
// that its owner can edit seeds and settings; docs/specs/wire-format.md has the lines. Pure; any thread.
//
//   founder --certifies--> enrolment key --certifies, on each machine--> that machine's own key
//
// The founder derives enrolment keys from its own key and the date of their certificate, so it stores none.
#ifndef MESH_IDENTITY_CLUSTER_FILE_H
#define MESH_IDENTITY_CLUSTER_FILE_H

#include "mesh/address.h"
#include "mesh/identity/rotation.h"

enum {
    CLUSTER_SEEDS_MAX = 16,
    CLUSTER_SETTINGS_MAX = 4096,   // with NUL
    CLUSTER_TEXT_MAX = 200 << 10,  // with NUL
    CLUSTER_WHY_MAX = 200,
};

// Machines that every member asks for the way into the cluster: host names or addresses, with the port of their links.
struct cluster_seeds {
    struct address items[CLUSTER_SEEDS_MAX];
    uint32_t count;
};

// Too large for a stack. Clear it with identity_forget.
struct cluster_file {
    struct charter charter;
    struct core_key key;                   // the enrolment key; never logged. Zero: the text has none
    struct certificate enrolment;          // its certificate: `issued_s`, `expires_s`, certificate_is_ephemeral ..
    uint8_t certificate[CERTIFICATE_MAX];  // .. encoded
    size_t certificate_size;
    uint8_t rotation[ROTATION_MAX];          // the rotation that ended the keys before this one
    size_t rotation_size;                    // 0: this is the first key
    uint8_t administrator[CERTIFICATE_MAX];  // a sponsor's certificate, for the one machine that has its key
    size_t administrator_size;               // 0: none
    struct cluster_seeds seeds;
    char settings[CLUSTER_SETTINGS_MAX];  // lines of mycel.conf, each with its newline
};

// Adds "n1", "n1:7000" or "[::1]:7000"; twice is fine. MALFORMED, LIMIT.
CORE_MUST_USE enum core_err cluster_seeds_add(struct cluster_seeds *seeds, const char *text);

// Puts an enrolment key and its certificate into a file that has its charter. The same arguments give the same key.
// `expires_s` 0: it has no end.
void cluster_file_issue(struct cluster_file *file, const struct core_key *founder, uint64_t issued_s,
                        uint64_t expires_s, bool ephemeral);
// Certifies a machine's key. EXPIRED; USAGE: the name is invalid.
CORE_MUST_USE enum core_err cluster_file_enrol(const struct cluster_file *file, const struct core_id *key,
                                               const char *name, uint64_t now_s, uint8_t out[CERTIFICATE_MAX],
                                               size_t *size);

// Returns the text's length; it ends with NUL.
size_t cluster_file_encode(const struct cluster_file *file, char out[CLUSTER_TEXT_MAX]);
// Reads the text and verifies all signatures, but no date and no setting. MALFORMED, TRUNCATED, UNKNOWN_VERSION,
// WRONG_MESH, BAD_SIGNATURE, REFUSED, LIMIT; `why` then gets a sentence, which quotes nothing of the text.
CORE_MUST_USE enum core_err cluster_file_decode(struct slice text, struct cluster_file *out, char why[CLUSTER_WHY_MAX]);

#endif
