// Large totals of reduced tasks on this peer's disk, where it is one of their keepers (runs/task/total.c):
//
//   HOME/runs/RUN/total-HASH   an aggregate, named by the first digits of its hash: the decided one, and the next
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/runs/run_folders.h"
#include "node/runtime.h"
#include "node/task/tasks.h"

enum { NAME_SIZE = 32 };

static const char prefix[] = "total-";

struct total_job {
    struct worker_job job;
    struct tasks *all;
    struct run_folder *folder;  // stays while this job uses it
    struct task_work work;
    bool saves;
    uint8_t *bytes;
    size_t size;
};

static const char *name_of(const struct core_hash *total, char name[NAME_SIZE])
{
    memcpy(name, prefix, sizeof prefix);
    hex_encode(name + strlen(prefix), total->bytes, 8);
    return name;
}

static void remove_others(const struct home *home, const struct task_work *work)
{
    char file[RUN_FILE_NAME], path[HOME_PATH_SIZE + 256], name[NAME_SIZE];
    run_folder_name(file, &work->run);
    home_file(home, file, path);
    DIR *dir = opendir(path);
    for (const struct dirent *e; dir && (e = readdir(dir));) {
        if (strncmp(e->d_name, prefix, strlen(prefix)) != 0 || strlen(e->d_name) >= NAME_SIZE ||
            !strcmp(e->d_name, name_of(&work->decided, name)))
            continue;
        run_file_name(file, &work->run, e->d_name);
        home_remove(home, file);
    }
    if (dir) closedir(dir);
}

static void total_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct total_job *j = (struct total_job *)job;
    const struct home *home = &j->all->rt->home;
    char file[RUN_FILE_NAME], name[NAME_SIZE];
    run_file_name(file, &j->work.run, name_of(&j->work.total, name));
    if (j->saves) remove_others(home, &j->work);
    job->err = j->saves ? home_write(home, file, (struct slice){j->bytes, j->size})
                        : home_read(home, file, AGGREGATE_BYTES_MAX, &j->bytes, &j->size);
}

static void total_done(struct worker_job *job)
{
    struct total_job *j = (struct total_job *)job;
    const struct task_reply reply = {.what = j->saves ? TASK_SAVED : TASK_LOADED,
                                     .object = j->work.total,
                                     .value = {j->bytes, job->err ? 0 : j->size}};
    j->folder->users--;
    if (j->saves && job->err == CORE_ERR_NO_SPACE) runtime_disk_failed(j->all->rt, job->err, "a task's total");
    if (!j->all->stopping) tasks_tell(j->all, &j->work.run, &reply);
    free(j->bytes);
    free(j);
}

void total_files_work(struct tasks *all, const struct job *job, uint32_t kind, const struct task_work *work)
{
    const bool saves = kind == TASK_WORK_SAVE;
    const struct slice bytes = saves ? task_total_named(job, &work->total) : (struct slice){0};
    struct run_folder *folder = run_folders_find(all->run_folders, &work->run);
    struct total_job *j = calloc(1, sizeof *j);
    uint8_t *copy = bytes.size ? malloc(bytes.size) : NULL;
    if (!j || !folder || (saves && !copy)) {
        free(j);
        free(copy);
        tasks_tell(all, &work->run,
                   &(struct task_reply){.what = saves ? TASK_SAVED : TASK_LOADED, .object = work->total});
        return;
    }
    if (copy) memcpy(copy, bytes.data, bytes.size);
    *j = (struct total_job){.job = {.name = "total", .priority = JOB_NORMAL, .run = total_run, .done = total_done},
                            .all = all,
                            .folder = folder,
                            .work = *work,
                            .saves = saves,
                            .bytes = copy,
                            .size = bytes.size};
    folder->users++;
    worker_submit(&all->rt->io, &j->job);
}

bool total_files_are_here(struct tasks *all, const struct job *job)
{
    char file[RUN_FILE_NAME], path[HOME_PATH_SIZE + 256], name[NAME_SIZE];
    struct task_total total;
    if (!task_total_of(job, &total)) return true;
    if (!task_total_named(job, &total.hash).size) return total.here;  // it stands in its decision, or is missing
    run_file_name(file, &job->run, name_of(&total.hash, name));
    home_file(&all->rt->home, file, path);
    if (access(path, R_OK) == 0) return true;
    total_files_work(all, job, TASK_WORK_SAVE,
                     &(struct task_work){.run = job->run, .total = total.hash, .decided = total.hash});
    return false;
}
