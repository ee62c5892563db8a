#include "llm/node/train/program/exchange.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "runs/train/program/program_fields.h"
#include "runs/train/program/program_update.h"
#include "node/runtime.h"

// There is room for all rows of an epoch, but only the pages that are written take memory.
struct program_memory *program_memory_new(const struct run_spec *spec, int *file)
{
    const size_t rows_at = (program_state_bytes(&spec->program) + 63) / 64 * 64;
    const size_t size = rows_at + spec->program.rows * sizeof(uint32_t);
    struct program_memory *m = malloc(sizeof *m);
    *file = m ? memfd_create("mycel-training", MFD_CLOEXEC | MFD_ALLOW_SEALING) : -1;
    const bool is_sealed = *file >= 0 && ftruncate(*file, (off_t)size) == 0 &&
                           fcntl(*file, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) == 0;
    void *bytes = is_sealed ? mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, *file, 0) : MAP_FAILED;
    if (bytes == MAP_FAILED) {
        if (*file >= 0) close(*file);
        free(m);
        return NULL;
    }
    *m = (struct program_memory){1, bytes, size, rows_at};
    return m;
}

void program_memory_release(struct program_memory *m)
{
    if (!m || --m->references) return;
    munmap(m->bytes, m->size);
    free(m);
}

// ---- on the worker ----

static void write_state(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct exchange *x = (struct exchange *)job;
    const struct run_spec *spec = &x->run->spec;
    if (!x->state)
        job->err = snapshot_load(&x->parts->rt->home, &x->work.run, x->state_name, spec_model(spec), false, &x->state);
    if (job->err) return;
    program_state_write(&spec->program, x->state->params, x->memory->bytes);
    int8_t *residual = update_shards_load_residual(x->parts, spec, &x->work);
    if (residual) update_anticipate(spec, residual, (void *)x->memory->bytes);
    free(residual);
    uint32_t *rows = (void *)(x->memory->bytes + x->memory->rows_at);
    const struct epoch_ranges *positions = &x->work.share.positions;
    for (uint32_t i = 0; i < positions->count; i++)
        for (uint32_t position = positions->range[i].from; position < positions->range[i].end; position++)
            x->rows += program_step_rows(spec, position, rows + x->rows);
}

static void make_update(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct exchange *x = (struct exchange *)job;
    const struct run_spec *spec = &x->run->spec;
    int8_t *update = calloc(spec->elements, 1);
    job->err = CORE_ERR_NO_MEMORY;
    if (!update) return;
    work_result_set_rows(&x->result, 0, spec->program.step_rows);
    if (x->steps && program_quantise(&spec->program, &x->work, x->steps, x->memory->bytes, update)) {
        work_result_set_rows(&x->result, x->steps, spec->program.step_rows);
        x->result.train.loss = x->loss;
        if (spec->program.rules != PROGRAM_RULES_1_5) work_result_set_revision(&x->result, x->revision);
    } else {
        x->work.residual = (struct core_hash){0};  // an empty update stays empty
    }
    x->result.train.update_root = tensors_hash_update(spec_model(spec), update, NULL);
    job->err = update_shards_cut(x->parts, spec, &x->work, update, &x->shards);
    free(update);
}

// ---- on the loop ----

static void finish(struct worker_job *job)
{
    struct exchange *x = (struct exchange *)job;
    snapshot_release(x->state);
    if (job->err != CORE_ERR_INTERRUPTED) x->done(x);
    update_shards_release(&x->shards);
    program_memory_release(x->memory);
    x->run->users--;
    free(x);
}

static bool submit(const struct exchange *order, void (*run)(struct worker_job *, struct worker *))
{
    struct exchange *x = malloc(sizeof *x);
    if (!x) return false;
    *x = *order;
    x->job = (struct worker_job){.name = "program", .priority = JOB_URGENT, .run = run, .done = finish};
    x->result = (struct work_result){
        .kind = WORK_TRAIN, .run = x->work.run, .round = x->work.round, .attempt = x->work.attempt};
    x->run->users++;
    if (x->memory) x->memory->references++;
    if (x->state) snapshot_hold(x->state);
    worker_submit(&x->parts->rt->io, &x->job);
    return true;
}

bool exchange_state(const struct exchange *order)
{
    struct exchange x = *order;
    x.state = runs_snapshot(x.run, x.work.round, &x.work.params_hash);
    if (!x.state && !runs_snapshot_file(x.parts->runs, &x.work.run, x.work.round, &x.work.params_hash, x.state_name))
        return false;
    return submit(&x, write_state);
}

bool exchange_update(const struct exchange *order)
{
    return submit(order, make_update);
}
