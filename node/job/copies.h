// Copies of frozen files (node/job/mount/snapshot.h), which all records of a home share. Any thread.
#ifndef NODE_JOB_COPIES_H
#define NODE_JOB_COPIES_H

#include <stdbool.h>
#include <stdint.h>

// A set of copies. It starts zeroed.
struct job_copies {
    void *hashes;
    bool is_incomplete;  // A manifest couldn't be read.
};

// Adds the copies that the record in this folder uses. Returns the bytes of those that the set lacked.
uint64_t job_copies_add(struct job_copies *set, const char *record);
void job_copies_free(struct job_copies *set);
// Gives up the copies of an ended job that was frozen on change. Its manifest then lists no file.
void job_copies_release(const char *record);
// Deletes the copies that no record uses. It does nothing during a submission, or while a manifest can't be read.
void job_copies_sweep(const char *home);

#endif
