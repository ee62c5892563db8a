// State of the server (server.h), and the functions that its files share. Those that return an int give an errno or 0.
#ifndef FOLDER_SERVER_STATE_H
#define FOLDER_SERVER_STATE_H

#include <sys/queue.h>
#include <sys/stat.h>

#include "folder/memory.h"
#include "folder/server/server.h"

#define PASSING_PREFIX ".mycel-draft-"  // of a draft's name in the moment before its rename

enum { STARTER = -1 };  // as a host's number

enum rule_access { RULE_HIDDEN, RULE_READ, RULE_WRITE };

// It holds below its path, down to the next rule.
struct folder_rule {
    char *path;
    enum rule_access access;
    bool is_mount;
    STAILQ_ENTRY(folder_rule) link;
};

// The last change of a file during the job. It is freed with its name.
struct folder_change {
    char *name;
    int host;
    uint64_t epoch, serial;  // serial 0: only its attributes have changed
    bool is_open;            // its writer hasn't closed it
    uint64_t revoked;        // a bit for each host that needs no further update
    uint64_t readers;        // a bit for each host that has opened this version, and so knows it
};

struct folder_watch {
    char *path;
    int number;  // inotify's
    uint64_t id;
    enum rule_access access;
    uint64_t hosts;  // a bit for each that has listed it
    void *changes;   // by name
    TAILQ_ENTRY(folder_watch) link;
};

// A name in a watched folder.
struct folder_spot {
    struct folder_watch *watch;
    int folder;  // a descriptor, which its user closes; -1: none
    const char *path, *name;
};

// Locks belong to open file descriptions, so each owner gets one.
struct folder_lock {
    uint64_t owner, opening;
    int fd;
    LIST_ENTRY(folder_lock) link;
};

struct folder_draft {
    bool is_private;  // No other host sees it. Its writer doesn't wait for replies, so its first `error` stays.
    int error;
    bool is_wanted;  // It waits to be published.
    bool was_renamed;
    uint64_t epoch, known;  // at its opening: the host's epoch, and the latest change that it had heard of
    uint64_t stand_in;      // id of the file that holds its path for now: an empty one, or itself if shown; 0: none
    int former;             // the file that was there before it was shown; -1: none
};

struct folder_handle {
    uint64_t number;
    int fd;
    bool is_writable;
    char *path;
    struct folder_draft draft;
    LIST_HEAD(, folder_lock) locks;
    LIST_ENTRY(folder_handle) link;
};

struct folder_host {
    int number;
    char *name;
    struct folder_stream stream;
    bool is_dropped;
    uint64_t told, acknowledged;  // serials of changes
    uint64_t known;               // the latest change before its latest lock
    uint32_t waits, notes;
    void *handles_by_number;
    LIST_HEAD(, folder_handle) handles;
};

// The request that is being served.
struct folder_request {
    struct folder_host *host;
    const struct folder_message *message;
    struct folder_handle *handle;  // NULL: it names none that is open
    char path[PATH_MAX];           // the message's, or else its handle's
    struct folder_spot spot;       // of that path, once it is opened
    uint32_t events;               // inotify's kinds that it has caused there
    struct folder_message reply;
};

struct folder_server {
    struct folder_server_options options;
    uint64_t now_ms;
    bool has_failed;
    struct folder_host hosts[FOLDER_HOSTS_MAX];
    uint32_t host_count;
    struct folder_request *request;  // NULL: changes on the disk are the starter's
    struct folder_epoch epoch;
    int64_t epoch_began_ns[2];  // this one and the one before, by the disk's clock
    uint64_t serial;            // of the latest change
    TAILQ_HEAD(, folder_wait) waits;
    STAILQ_HEAD(, folder_rule) rules;
    void *rules_by_path, *secret_ids;
    int events;  // inotify
    TAILQ_HEAD(, folder_watch) watches;
    void *watches_by_path, *watches_by_number;
    uint64_t kept_bytes, kept_files;
    uint8_t data[FOLDER_DATA_MAX];  // for a reply or a copy
};

static inline uint64_t folder_host_bit(const struct folder_host *host)
{
    return UINT64_C(1) << host->number;
}

// ---- server.c ----
void folder_server_note(struct folder_server *s, struct folder_host *host, enum folder_notice notice, const char *path);
void folder_server_fail(struct folder_server *s, const struct folder_host *host, enum folder_notice notice,
                        const char *path, int error);

// ---- access.c ----
void folder_access_hide_places(struct folder_server *s);
void folder_access_close(struct folder_server *s);
const struct folder_rule *folder_access_rule(const struct folder_server *s, const char *path);  // NULL: it has none
bool folder_access_has_rule_within(const struct folder_server *s, const char *path);
// The entry's flags, as far as its name and id tell them.
uint32_t folder_access_flags(struct folder_server *s, const struct folder_spot *at, const struct folder_entry *entry);
// May the request's host read or change the name? It also looks at the content. `found` gets its entry.
int folder_access_check(struct folder_server *s, const struct folder_spot *at, enum rule_access wanted,
                        struct folder_entry *found);

// ---- entries.c ----
int64_t folder_disk_time_ns(void);
// Without the flags of access, and without a link's target. An empty name means the descriptor's own file.
int folder_entry_stat(int folder, const char *name, struct folder_entry *out);
uint64_t folder_id_of(int folder, const char *name, int flags);  // 0: there is no such file
int folder_reopen(int fd, int flags);                            // -1 and errno
// Adds the name's entry with these further flags, for that host. A failure fails the server.
void folder_entry_describe(struct folder_server *s, const struct folder_host *host, const struct folder_spot *at,
                           uint32_t flags, struct writer *out);

// ---- watches.c ----
int folder_watch_open(const struct folder_watch *watch);  // a descriptor; -1 and errno, ESTALE if it has moved
int folder_spot_open(struct folder_server *s, const char *path, struct folder_spot *out);
struct folder_watch *folder_watch_by_number(const struct folder_server *s, int number);
void folder_watches_drop(struct folder_server *s, const char *path);  // also those below
void folder_watches_move(struct folder_server *s, const char *from, const char *to);
void folder_watches_list_again(struct folder_server *s);
void folder_path_move(char **path, const char *from, const char *to);  // if it lies within `from`
int folder_serve_list(struct folder_server *s, struct folder_request *r);

// ---- changes.c ----
struct folder_change *folder_change_find(const struct folder_spot *at);  // NULL: there was none
void folder_change_infer(struct folder_server *s, const struct folder_spot *at);
void folder_changes_take(struct folder_server *s);
void folder_changes_free(struct folder_watch *watch);
void folder_update_send(struct folder_server *s, struct folder_host *host, const struct folder_spot *at,
                        uint32_t flags);

// ---- handles.c ----
void folder_handle_close(struct folder_host *host, struct folder_handle *h);
int folder_open_regular(const struct folder_spot *at, int flags, mode_t mode);  // -1 and errno
int folder_serve_open(struct folder_server *s, struct folder_request *r);
int folder_serve_read(struct folder_server *s, struct folder_request *r);
int folder_serve_write(struct folder_server *s, struct folder_request *r);
int folder_serve_fsync(struct folder_server *s, struct folder_request *r);
int folder_serve_close(struct folder_server *s, struct folder_request *r);
int folder_serve_lock(struct folder_server *s, struct folder_request *r);
int folder_serve_unlock(struct folder_server *s, struct folder_request *r);

// ---- names.c ----
int folder_serve_set(struct folder_server *s, struct folder_request *r);
int folder_serve_make(struct folder_server *s, struct folder_request *r);
int folder_serve_remove(struct folder_server *s, struct folder_request *r);
int folder_serve_rename(struct folder_server *s, struct folder_request *r);
int folder_serve_space(struct folder_server *s, struct folder_request *r);

// ---- drafts.c ----
int folder_draft_begin(struct folder_server *s, struct folder_request *r, const struct folder_entry *found,
                       struct folder_draft *draft, int *fd);
int folder_draft_leave_path(struct folder_server *s, struct folder_request *r);  // for its rename or removal
void folder_draft_abandon(struct folder_server *s, struct folder_host *host, struct folder_handle *h);
int folder_serve_show(struct folder_server *s, struct folder_request *r);
int folder_serve_publish(struct folder_server *s, struct folder_request *r);

// ---- placing.c ----
bool folder_files_are_equal(struct folder_server *s, int a, int b);
int folder_file_copy(int from, int to);                       // with its mode and time
int folder_file_place(int fd, int folder, const char *name);  // atomically, in place of any other file
// Puts the host's version of the path into the folder of unpublished files, and tells the user.
void folder_file_keep(struct folder_server *s, const struct folder_host *host, enum folder_notice why, const char *path,
                      int fd);

#endif
