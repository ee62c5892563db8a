// Texts for a row of the list of work (docs/reference/json.md, work), as `status` and `top` print it. Pure; the row's
// texts must have been made safe for a terminal.
#ifndef TOOLS_LOOK_WORK_TEXT_H
#define TOOLS_LOOK_WORK_TEXT_H

#include <jansson.h>
#include <stdbool.h>

enum { WORK_TEXT_SIZE = 1024 };

// The object whose `work` and `work_omitted` people see: the status's folded list if it has one, or else the status.
const json_t *work_shown(const json_t *status);
bool work_is_queue(const json_t *row);
bool work_is_sweep(const json_t *row);

// Each returns `out`.
// "3 of 8 parts, 1 failed", "41 steps"; with `brief` "3/8", "41". "": it isn't known.
char *work_text_progress(char out[WORK_TEXT_SIZE], const json_t *row, bool brief);
// "2 running, 14 waiting, 3 done, 1 failed", or without the `done` ones. "": it is no sweep.
char *work_text_sweep(char out[WORK_TEXT_SIZE], const json_t *row, bool with_done);
// "on anna (2), ben (1) and 3 more"; "": no host works on it.
char *work_text_hosts(char out[WORK_TEXT_SIZE], const json_t *row);
// The reason why it doesn't run, and the remedy; "": it runs.
char *work_text_reason(char out[WORK_TEXT_SIZE], const json_t *row);
// A queue's counts and reason: "2 run, 3 ready, 1 failed, 24 wait: workers are busy". `brief` leaves out the first two.
char *work_text_queue(char out[WORK_TEXT_SIZE], const json_t *row, bool brief);
// The title, and before it the mark of a job with an idle limit: "[idle 12m] shell".
char *work_text_title(char out[WORK_TEXT_SIZE], const json_t *row);
bool work_is_job(const json_t *row);            // of ranks
const char *work_text_kind(const json_t *row);  // The kind "ranks" reads "job".
bool work_is_training(const json_t *row);       // a run or a job of ranks
// "ben doesn't train: cause; remedy", for an entry of a training's `absent`.
char *work_text_absence(char out[WORK_TEXT_SIZE], const json_t *entry);

#endif
