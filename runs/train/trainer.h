// Trainer: the maker of a run's updates, as a table of functions. The protocol of rounds calls the table, and never
// asks which trainer it has. Users' programs are one (runs/train/program/), and the application links its built-in one
// (llm/jobs/train/). All functions are pure.
#ifndef RUNS_TRAIN_TRAINER_H
#define RUNS_TRAIN_TRAINER_H

#include "gossip/reduce/sparse.h"
#include "runs/run_scheduler.h"
#include "runs/train/line.h"
#include "runs/train/run_fields.h"

struct outbox;
struct round;
struct run;

// The input of one step.
struct step_batch {
    uint32_t positions;  // in the run's epochs (epochs.h)
    uint32_t weight;     // of each position: its tokens, or its rows
};

// A round's positions, divided among its members.
struct round_deal {
    uint64_t before[RUN_MEMBERS_MAX + 1];  // by a member's index: positions that the members before it get
    uint64_t capacity;                     // positions that such a round takes if enough are unread
};

struct run_trainer {
    bool repeats_bits;      // a unit with the same inputs has the same result on every peer
    bool needs_dataset;     // peers fetch the run's data for it
    bool weighs_steps;      // an update weighs as all its steps, not as one
    bool may_lack_loss;     // a loss of 0 means that it is unknown
    bool counts_void_time;  // where runs may be sparse, a round's time includes its void attempts
    enum sparse_gain sparse_gain;

    // ---- its part of the description ----
    uint64_t fields;            // a RUN_FIELD_BIT for each; a description has those of one trainer
    enum run_field main_field;  // every description of its runs has this one
    // Writes the field's value, or nothing if the description lacks the field.
    void (*write_field)(struct writer *w, const struct run_spec *spec, enum run_field field);
    // Reads an untrusted value. All fields with lower tags are in `spec`.
    enum core_err (*read_field)(struct reader *r, struct run_spec *spec, enum run_field field);
    bool (*is_sound)(const struct run_spec *spec);   // its part agrees with the common settings, ..
    bool (*has_sizes)(const struct run_spec *spec);  // .. and with `elements` and `tensors`

    // ---- updates (update_code.h) ----
    uint64_t (*exact_elements)(const struct run_spec *spec);  // before the first tensor; a sparse round sends them all
    uint64_t (*tensor_elements)(const struct run_spec *spec, uint32_t tensor);  // without padding
    // The factor by which an update, or its residual, has widened a tensor's scale.
    double (*stretch)(const struct run_spec *spec, const int8_t *update, uint32_t tensor);
    // The prefix of each shard (gossip/reduce/reduce.h). `write_prefix` may be NULL if it has no elements.
    uint32_t (*prefix_elements)(const struct run_spec *spec);
    void (*write_prefix)(const struct run_spec *spec, const int8_t *update, int8_t *prefix);
    // Computes a WORK_REDUCE from its inputs' data. NO_MEMORY, or errors as sum_reduce's.
    enum core_err (*sum_shard)(const struct run_spec *spec, const struct work_reduce *work,
                               const struct sum_input *inputs, uint8_t *out);

    // ---- dealing: each `m` opens the round in question ----
    uint32_t (*positions)(const struct run_spec *spec);  // of all epochs
    struct step_batch (*batch)(const struct manifest *m, const struct run_spec *spec, uint32_t slot);
    struct round_steps (*steps)(const struct manifest *m, const struct run_spec *spec);
    struct round_deal (*deal)(const struct manifest *m, const struct run_spec *spec);
    // Sets the steps and the clock of a share that has its positions.
    void (*plan_share)(const struct manifest *m, const struct run_spec *spec, uint32_t slot, struct epoch_share *share);
    // Writes the members' speeds after the round into `next`, ..
    void (*next_speeds)(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *m,
                        struct manifest *next);
    // .. and then, where rounds follow the line, the clock, both times and `sparse`.
    void (*next_times)(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *m,
                       struct manifest *next);

    // ---- commits ----
    // Adds the trainer's own claims to this peer's commit.
    void (*complete_commit)(const struct run *r, const struct round *round, const struct work_result *result,
                            struct commit *c);
    // Are a commit's claims possible, for a member, and for a reader of the history, who checks only its rows?
    bool (*commit_holds)(const struct run *r, const struct round *round, const struct commit *c);
    bool (*rows_hold)(const struct manifest *m, const struct run_spec *spec, const struct commit *c);
    // Does the commit leave all of its share unread by its own fault? Its member then counts as fresh.
    bool (*skipped_share)(const struct manifest *m, const struct run_spec *spec, const struct commit *c);
    uint64_t (*upload_rate)(uint32_t bandwidth);  // in a commit's `bandwidth`, in bytes a millisecond
    // The weight that a commit's member trains a millisecond. The commit has steps, and reports their time.
    double (*speed)(const struct manifest *m, const struct run_spec *spec, const struct commit *c);

    // ---- this peer's unit ----
    enum turn_need (*need)(const struct run *r);  // of a working member in a running run
    // Begins or hurries the unit, as far as the facts allow.
    void (*advance_unit)(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out);
    // The time from the manifest until a cut without the missing commits; UINT64_MAX: never.
    uint64_t (*deadline_ms)(const struct run *r, bool has_quorum);
    bool (*is_absent)(const struct run *r);  // it doesn't run on this peer, ..
    bool (*leaves)(const struct run *r);     // .. and the run can do without this member
};

const struct run_trainer *run_trainer(const struct run_spec *spec);
// Gets the trainer that reads a field. False: the field is common, or unknown.
bool trainer_of_field(uint32_t tag, enum trainer_kind *kind);

extern const struct run_trainer program_trainer;

// ---- defined by the application ----
extern const struct run_trainer built_in_trainer;
// Fills in spec->application for another trainer's run, so that the application can store and show its states.
void application_describe_state(struct run_spec *spec, const char *name, uint64_t elements, struct step_batch batch);

#endif
