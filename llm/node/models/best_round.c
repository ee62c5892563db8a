#include "llm/node/models/best_round.h"

#include <stdlib.h>

#include "llm/node/models/snapshot.h"

enum { BEST_SIZE = 16 };

static uint64_t read_best(const struct home *h, const struct core_hash *run, double *loss)
{
    char name[RUN_FILE_NAME];
    uint8_t *bytes;
    size_t size;
    run_file_name(name, run, "best");
    if (home_read(h, name, BEST_SIZE, &bytes, &size)) return 0;
    struct reader r = reader_over(bytes, size);
    const uint64_t round = read_u64(&r);
    *loss = read_f64(&r);
    const bool good = reader_finished(&r);
    free(bytes);
    return good ? round : 0;
}

uint64_t best_round_of(const struct home *h, const struct core_hash *run)
{
    double loss;
    return read_best(h, run, &loss);
}

void best_round_watch(const struct home *h, struct best_round *best, const struct run_status *status)
{
    if (!status->val_round || status->val_round == best->looked) return;
    if (!best->looked) best->round = read_best(h, &status->run, &best->loss);
    best->looked = status->val_round;
    if (best->round && best->loss <= status->val_loss) return;
    best->round = status->val_round;
    best->loss = status->val_loss;
    uint8_t bytes[BEST_SIZE];
    char name[RUN_FILE_NAME];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u64(&w, best->round);
    write_f64(&w, best->loss);
    run_file_name(name, &status->run, "best");
    // Without the file, the best of the last rounds is used.
    if (home_write(h, name, (struct slice){bytes, w.size})) return;
}
