// Witnesses of a record at the command line: the flag --witness, and the requests for their cosignatures
// (runs/ledger/record/checkpoint.h). No other host is asked, and no redirect is followed. Functions that return an exit
// status have printed the error if it isn't 0. One thread.
#ifndef TOOLS_RECORD_WITNESSES_H
#define TOOLS_RECORD_WITNESSES_H

#include "tools/record/draft.h"

struct witnesses {
    uint32_t count;
    struct witness {
        struct checkpoint_witness key;
        const char *url;    // its submission prefix; NULL: not given
        uint64_t size;      // of the log that it last knew
        enum core_err err;  // of the last request
    } of[ARGS_SET_MAX];
};

// Reads each KEY or KEY@URL. `asks`: each needs its URL.
int witnesses_read(const struct call *call, bool asks, struct witnesses *all);
// Asks those that haven't cosigned the log of `f`, and gives the draft a checkpoint with all cosignatures. `earlier`: a
// note whose cosignatures stay if it is of the same log; or empty. A witness's refusal isn't this function's status: it
// is printed, unless the last request got the same.
int witnesses_ask(struct witnesses *all, const struct record_folder *f, struct slice earlier, struct record_draft *d);
int witnesses_status(const struct witnesses *all);  // 0, or the exit status of a refusal; first that of a fork
// Requires each one's cosignature, and lists their names and times. VERIFY_FAILED, with the folder's `why`.
CORE_MUST_USE enum core_err witnesses_check(const struct witnesses *all, struct record_folder *f, json_t **list);
void witnesses_print(const json_t *list);

// The origin and the key that a witness's operator must register: adds them to a report, and notes those of a report.
void witnesses_add_origin(const struct record_folder *f, json_t *report);
void witnesses_note_origin(const struct call *call, const json_t *report);

#endif
