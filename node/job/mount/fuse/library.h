// libfuse3's low-level interface. It is opened at run time, so that mycel starts without it.
#ifndef NODE_JOB_MOUNT_FUSE_LIBRARY_H
#define NODE_JOB_MOUNT_FUSE_LIBRARY_H

#define FUSE_USE_VERSION 35
#include <fuse3/fuse_lowlevel.h>
#include <stdbool.h>

#define FOLDER_FUSE_FUNCTIONS(X)   \
    X(add_direntry_plus)           \
    X(lowlevel_notify_inval_entry) \
    X(lowlevel_notify_inval_inode) \
    X(reply_attr)                  \
    X(reply_buf)                   \
    X(reply_create)                \
    X(reply_entry)                 \
    X(reply_err)                   \
    X(reply_lock)                  \
    X(reply_none)                  \
    X(reply_open)                  \
    X(reply_readlink)              \
    X(reply_statfs)                \
    X(reply_write)                 \
    X(req_ctx)                     \
    X(req_interrupted)             \
    X(req_userdata)                \
    X(session_mount)               \
    X(session_process_buf)         \
    X(session_receive_buf)

extern struct folder_fuse {
#define DECLARE(name) __typeof__(fuse_##name) *(name);
    FOLDER_FUSE_FUNCTIONS(DECLARE)
#undef DECLARE
    // From 3.17 on, the header has a macro of this name, and the library keeps the function.
    struct fuse_session *(*session_new)(struct fuse_args *, const struct fuse_lowlevel_ops *, size_t, void *);
} libfuse;

bool folder_fuse_load(void);  // fills `libfuse`; false: there is no such library

#endif
