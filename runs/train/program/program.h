// The part of a run's description that makes users' programs its trainers (docs/together.md). Peers know neither their
// model nor their data: only the sizes of tensors, and the number of rows. Such a run differs from others in its shares
// (program_deal.h), its updates (program_update.h) and the end of its units (program_units.h). Its units are signed,
// but nobody repeats them. Pure; any thread.
#ifndef RUNS_TRAIN_PROGRAM_PROGRAM_H
#define RUNS_TRAIN_PROGRAM_PROGRAM_H

#include "core/hash.h"
#include "runs/train/run_fields.h"

struct run_spec;

enum {
    PROGRAM_MODEL_SIZE = 32,  // with its final NUL
    PROGRAM_TENSORS_MAX = 1024,
    PROGRAM_IDENTITY_MAX = 8000,  // bytes
    PROGRAM_STEP_ROWS_MAX = 1 << 24,
};

// The version of a run's mean, identity and dealing. It lasts as long as the run.
enum program_rules { PROGRAM_RULES_1_5 = 1, PROGRAM_RULES_1_6 };

struct run_program {
    enum program_rules rules;
    char model[PROGRAM_MODEL_SIZE];
    uint32_t rows;         // of the data set
    uint32_t step_rows;    // an epoch's last step may have fewer
    uint32_t epoch_steps;  // they may leave rows out
    uint32_t steps;        // of the run; its last epoch may be short
    uint32_t visit_every;  // a round ends at each multiple of so many steps; 0: none, as always with the rules of 1.5
    bool shuffles;
    struct core_hash launch;  // stored object by which members start the program; zero: it is started only by hand
    uint32_t buffer_bytes;
    uint32_t tensors, sizes[PROGRAM_TENSORS_MAX];
    char identity[PROGRAM_IDENTITY_MAX + 1];  // text that programs compare with their own; peers don't read it
};

// The first rule that the fields break; NULL: none.
const char *program_fault(const struct run_program *p);
uint64_t program_parameters(const struct run_program *p);
// Fills in all of a new description that follows from a sound spec->program, and the defaults of such runs. The first
// state, the members, the fault model, the seed and the name are the caller's.
void program_describe(struct run_spec *spec);
// Does the rest of the description fit its program?
bool program_fits(const struct run_spec *spec);

// runs/train/trainer.h describes these.
void program_write_field(struct writer *w, const struct run_spec *spec, enum run_field field);
enum core_err program_read_field(struct reader *r, struct run_spec *spec, enum run_field field);

// Writes the rows of the step at `position`, and returns their number: at most step_rows.
uint32_t program_step_rows(const struct run_spec *spec, uint32_t position, uint32_t *rows);

#endif
