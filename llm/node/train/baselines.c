// N-gram baselines of the loss (llm/model/ngram.h) on a run's text: values that training has to beat. On the CPU's
// secondary worker.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/compute/devices.h"
#include "node/runtime.h"
#include "llm/node/train/work.h"

struct ngram_job {
    struct worker_job job;
    struct runs *runs;
    const struct home *home;
    struct core_hash run;
    struct run_text text;  // held
    struct core_hash dataset;
    struct ngram_losses losses;
    bool known;  // known from another run on the same text
    char data_name[RUN_DATA_NAME];
};

static void ngram_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct ngram_job *j = (struct ngram_job *)job;
    if (!j->known) job->err = ngram_measure(&j->text.data, &j->losses);
    if (job->err) return;
    uint8_t bytes[256];
    struct writer out = writer_over(bytes, sizeof bytes);
    const double values[] = {j->losses.unigram, j->losses.bigram, j->losses.trigram};
    for (int i = 0; i < 3; i++) {
        uint64_t bits;
        memcpy(&bits, &values[i], sizeof bits);
        write_u64(&out, bits);
    }
    write_slice(&out, (struct slice){(const uint8_t *)j->data_name, strlen(j->data_name)});
    char name[RUN_FILE_NAME];
    run_file_name(name, &j->run, "baselines");
    // The values are only displayed: without the file they are available until the next start.
    if (home_write(j->home, name, (struct slice){bytes, out.size})) return;
}

static void ngram_done(struct worker_job *job)
{
    struct ngram_job *j = (struct ngram_job *)job;
    struct local_run *run = runs_find(j->runs, &j->run);
    check(run && run->users > 0);
    run->users--;
    if (!job->err) {
        j->runs->counted.dataset = j->dataset;
        j->runs->counted.losses = run->baselines = j->losses;
        run->has_baselines = true;
    }
    run_text_release(&j->text);
    free(j);
}

void work_baselines(struct work_parts *p, struct local_run *run)
{
    if (run->spec.has_base) return;  // its tokens aren't bytes
    if (spec_shards(&run->spec)->count) return;
    if (run->spec.own_text[0]) return;  // each peer has its own text, with other values
    if (run->baselines_asked || run->has_baselines || run->text.state != RUN_TEXT_READY) return;
    struct ngram_job *j = calloc(1, sizeof *j);
    if (!j) return;
    run->baselines_asked = true;
    run->users++;
    j->job = (struct worker_job){.name = "ngram", .priority = JOB_NORMAL, .run = ngram_run, .done = ngram_done};
    j->runs = p->runs;
    j->home = &p->rt->home;
    j->run = run->id;
    j->text = run_text_hold(&run->text);
    j->dataset = run->spec.dataset;
    j->known = hash_equal(&j->dataset, &p->runs->counted.dataset);
    j->losses = p->runs->counted.losses;
    memcpy(j->data_name, run->data_name, sizeof j->data_name);
    worker_submit(&p->devices->aside.worker, &j->job);
}
