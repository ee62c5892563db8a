// Check log: the results of a GPU's checks, kept in a folder of the home. A check of code that may crash the process or
// hang the machine is written down before it runs, so that it runs once. Any thread, any process.
//
// Each GPU has one file, named by its PCI address. Its first line identifies model, image and driver; if one of them
// changes, the rest is void. Each further line is a check's name, its state, and the work that the GPU
// isn't used for because of it. A check of matrix units costs no work, since other kernels take their place:
//
//   no line --hip_check_begin--> begun --hip_check_end--> no line (passed or not run), or failed
//                                  +--its process ends--> crashed
//
// A comparison with the CPU (llm/hip/compare.h) leaves a line only if it fails. The file is locked from begin to end,
// so `begun` in a file that isn't locked means crashed.
#ifndef HIP_CHECK_LOG_H
#define HIP_CHECK_LOG_H

#include "hip/facts.h"

enum { HIP_CHECK_NAME_SIZE = 32, HIP_CHECKS_MAX = 40 };

enum hip_check_state { HIP_CHECK_BEGUN, HIP_CHECK_FAILED, HIP_CHECK_CRASHED, HIP_CHECK_STATES };

// The check of the kernels for few rows. Like those of matrix units, its failure costs only speed.
#define HIP_CHECK_FEW_ROWS "few-rows"

// Kinds of work, as bits.
enum hip_use { HIP_USE_TRAINING = 1, HIP_USE_ANSWERS = 2, HIP_USES = HIP_USE_TRAINING | HIP_USE_ANSWERS };

struct hip_check_log {
    uint32_t wrong;               // the uses of all lines
    bool tested;                  // `mycel hw --test` has passed
    char obstacle[HIP_WHY_SIZE];  // why its launcher failed in that test's sandbox, or ""
    uint32_t count;
    struct hip_check_line {
        char name[HIP_CHECK_NAME_SIZE];
        enum hip_check_state state;
        uint32_t uses;  // 0: other kernels take the place of the checked ones
    } lines[HIP_CHECKS_MAX];
};

// Sets the folder for this process, before it opens a GPU. It is made when it is needed. Without one (NULL), or if it
// can't be written, nothing is remembered.
void hip_checks_keep_in(const char *folder);
// While it is on, every GPU of this process counts as tested: for `mycel hw --test` itself, and for tests.
void hip_checks_assume_tested(bool on);

struct hip_check {
    int fd;
    struct hip_facts facts;
};
// Begins the check `name` ("Q4_K": one word), after any other one on this GPU. False: it has failed or crashed before,
// so neither run it nor use what it checks. After true, call hip_check_end before this thread begins another.
CORE_MUST_USE bool hip_check_begin(struct hip_check *c, const struct hip_facts *facts, const char *name);
// `failed`: a bit differed, or the device failed; not a lack of memory.
void hip_check_end(struct hip_check *c, bool failed);

// Whether `mycel hw --test` has passed with this model, image and driver. It reads the file: ask once for each device.
bool hip_checks_tested(const struct hip_facts *facts);
// The failed and crashed checks. It never waits for one.
void hip_checks_read(const struct hip_facts *facts, struct hip_check_log *out);
// Notes a comparison that differs; and that all are right again.
void hip_checks_note_wrong(const struct hip_facts *facts, const char *name, uint32_t uses);
void hip_checks_note_right(const struct hip_facts *facts);
// Notes why the GPU runs no user's kernel in a sandbox: one line.
void hip_checks_note_obstacle(const struct hip_facts *facts, const char *why);
// Forgets that the GPU was tested, an obstacle, and its checks of matrix units, so that they run again.
void hip_checks_forget(const struct hip_facts *facts);
// Notes that `mycel hw --test` has passed; false if that can't be written.
CORE_MUST_USE bool hip_checks_pass(const struct hip_facts *facts);
const char *hip_check_state_name(enum hip_check_state state);
const char *hip_uses_name(uint32_t uses);  // "nothing", "training", "answers", "training and answers"

#endif
