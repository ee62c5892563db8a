// The fate of a draft (drafts.c): whether it takes its path, and what becomes of the file that is there. This decision
// guards the user's checkpoints, and docs/files.md has its promises. Pure: placing.c gathers the facts, and
// tests/unit/node/job/mount/fate.c tries all of them.
#ifndef NODE_JOB_MOUNT_SERVER_FATE_H
#define NODE_JOB_MOUNT_SERVER_FATE_H

#include <stdbool.h>

// drafts.c has the transitions.
enum folder_draft_state {
    DRAFT_NONE,               // The handle has an ordinary file, which may be a published draft.
    DRAFT_STAGED,             // It waits in a staging folder.
    DRAFT_AWAITS_BYTE,        // The same, and its first byte shows it at its path.
    DRAFT_OVERTAKEN,          // The same, but the starter's rank has overwritten it, so it has only its later bytes.
    DRAFT_PLACED,             // It has its path, and isn't finished.
    DRAFT_PLACED_OVER_EMPTY,  // The same, where an empty file or a lock file was. Those need no former.
    DRAFT_ENDED,              // It was kept or deleted, and its host may still use its descriptor.
    DRAFT_ENDED_OVERTAKEN,    // The same, without its beginning.
    DRAFT_STATE_COUNT,
};

// Events in a draft's life. They count in every later state.
struct folder_history {
    bool was_synced;  // by its program
    bool was_shared;  // Another program has written to it at its path.
    bool was_renamed;
};

enum folder_occasion {
    OCCASION_SHOWN,  // Its program has synced it, or it has long been open in a job on one host.
    OCCASION_LOCKED,
    OCCASION_RENAMED,  // The path is its new one.
    // These end it.
    OCCASION_FINISHED,
    OCCASION_PROVISIONAL,  // It is closed, but its writer may yet fail (provisional.c).
    OCCASION_INTERRUPTED,  // An orderly signal or a cancellation may have cut it off.
    OCCASION_KILLED,       // Its writer was killed, and the command has succeeded.
    OCCASION_ABANDONED,    // Its host was lost, its command has failed, or the disk is full.
    OCCASION_COUNT,
};

enum folder_size {
    SIZE_EMPTY,
    SIZE_OF_LOCK_FILE,  // up to LOCK_FILE_MAX
    SIZE_COPYABLE,      // up to FOLDER_DATA_MAX
    SIZE_LARGE,
    SIZE_COUNT,
};

// The thing that has the draft's path.
enum folder_occupant {
    OCCUPANT_NONE,
    OCCUPANT_SELF,
    OCCUPANT_FILE,
    OCCUPANT_READ_ONLY_FILE,
    OCCUPANT_NO_FILE,  // a link or a folder
    OCCUPANT_COUNT,
};

// The source of the occupant's last change.
enum folder_author {
    AUTHOR_EARLIER,  // The draft's writer may have known that change.
    AUTHOR_LOWER_RANK,
    AUTHOR_HIGHER_RANK,
    AUTHOR_OTHER_PROGRAM,  // It has written bytes since the draft's opening, and they aren't a rank's save.
    AUTHOR_COUNT,
};

struct folder_facts {
    enum folder_occasion occasion;
    bool stays_open;  // Its writer goes on with it after its end, under a lock or by appending.
    // ---- the draft ----
    enum folder_draft_state state;  // a staged or a placed one
    struct folder_history history;
    enum folder_size size;
    bool has_error;   // A write has failed.
    bool has_former;  // It has replaced a file at this path, which waits in a staging folder.
    // ---- its path ----
    enum folder_occupant occupant;
    enum folder_size occupant_size;
    enum folder_author author;
    bool is_other_draft;  // The occupant is another handle's placed draft.
    bool is_equal;        // The occupant has the draft's bytes. It matters only for a higher rank's.
    bool is_locked;       // It matters only for a lock file, for OCCUPANT_SELF, and for OCCASION_LOCKED.
    bool has_writer;      // Somebody has the occupant open for writing. A rank's own save doesn't count.
};

enum folder_move {
    MOVE_NONE,       // The draft stays where it is.
    MOVE_REFUSE,     // The same, and its host must publish it before the lock.
    MOVE_WITHDRAW,   // It leaves its old path, and waits in a staging folder.
    MOVE_PLACE,      // It takes the path by a rename.
    MOVE_OVERWRITE,  // Its bytes go into the occupant's inode, which others have open or locked.
    MOVE_JOIN,       // Its handle goes on in the occupant, whose bytes stay.
    MOVE_LOSE,       // A lower rank's version stays, and the draft is kept if it differs.
    MOVE_SET_ASIDE,  // It is kept as unfinished. If it is placed, the earlier version returns.
};

// The occupant's fate under MOVE_PLACE. MOVE_OVERWRITE knows OLD_DELETED, and OLD_LOSES by a copy.
enum folder_old_fate {
    OLD_DELETED,
    OLD_SPARED,    // It becomes a former of the draft.
    OLD_OTHERS,    // The same, and it is kept however the draft ends, since it has another program's bytes.
    OLD_LOSES,     // It is a higher rank's differing version, and is kept.
    OLD_RESTAGED,  // It is a draft, and waits in a staging folder again.
};

struct folder_fate {
    enum folder_move move;
    enum folder_old_fate old;
    bool is_undoable;    // After MOVE_PLACE, the draft may yet give its path back.
    bool may_overwrite;  // If the disk forbids the rename of MOVE_PLACE, MOVE_OVERWRITE serves.
    bool keeps_formers;  // The draft ends unfinished, so the files that it has replaced go to the kept folder.
};

static inline bool folder_state_is_staged(enum folder_draft_state state)
{
    return state == DRAFT_STAGED || state == DRAFT_AWAITS_BYTE || state == DRAFT_OVERTAKEN;
}

static inline bool folder_state_is_placed(enum folder_draft_state state)
{
    return state == DRAFT_PLACED || state == DRAFT_PLACED_OVER_EMPTY;
}

bool folder_state_may_follow(enum folder_draft_state from, enum folder_draft_state to);
struct folder_fate folder_fate_decide(const struct folder_facts *f);

#endif
