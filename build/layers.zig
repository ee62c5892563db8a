//! The layers, as a table. A module's sources see only the headers of itself and of the modules named in
//! `sees`: each gets an include folder that holds nothing else, so a forbidden include does not compile.
//! Sources are every `.c` file that lies directly in the folder, or in one of its parts.

const std = @import("std");

pub const Module = struct {
    /// Folder under the root, and the prefix of its includes ("core/error.h").
    name: []const u8,
    /// Folders inside it, for a person to find their way: they see what the module sees, and each other.
    parts: []const []const u8 = &.{},
    /// Modules whose headers it may include (closed: name every one that is used).
    sees: []const []const u8 = &.{},
    /// Headers that only the sources of their own folder may include, and unit tests.
    private: []const []const u8 = &.{},
    /// Debian's libraries that it links.
    libs: []const []const u8 = &.{},
    /// Has threads, or calls what has: ThreadSanitizer looks at its tests.
    threads: bool = false,
    /// Computes little: it is compiled to be small, and for the sanitizers without optimisation, which takes a third of
    /// the time.
    light: bool = false,
    /// Holds the GPUs' images (build/gpu.zig).
    images: bool = false,
    /// Holds libmycel's helper kernels (build/gpu.zig).
    helpers: bool = false,
    /// Holds the live page (build/page.zig).
    page: bool = false,
    /// Holds the first process of reused sandboxes (build/runner.zig).
    runner: bool = false,
    /// Holds the headers of whole programs (build/toolkit.zig).
    toolkit: bool = false,
};

/// In link order: a module stands after everything that it sees.
pub const modules = runtime ++ llm;

/// The runtime, which sees nothing of llm/.
pub const runtime = [_]Module{
    .{ .name = "core", .libs = &.{ "sodium", "jansson" } },
    .{ .name = "bench/sim", .sees = &.{"core"} }, // a simulated world: for the simulator and for tests, which all see it
    .{ .name = "gossip", .sees = &.{"core"}, .libs = &.{"m"} },
    .{ .name = "gossip/reduce", .parts = &.{"pipeline"}, .sees = &.{ "core", "gossip" }, .libs = &.{"m"} },
    .{ .name = "mesh", .parts = &.{ "bulk", "discovery", "identity", "relay" }, .light = true, .threads = true, .sees = &.{"core"}, .libs = &.{ "zmq", "sodium", "msgpackc", "crypto", "pthread" } },
    .{ .name = "sched", .light = true, .sees = &.{"core"}, .libs = &.{"hwloc"} },
    .{ .name = "mesh/store", .parts = &.{"keep"}, .sees = &.{"core"}, .libs = &.{"sodium"} },
    .{ .name = "runs/ledger", .sees = &.{"core"} },
    .{ .name = "runs/ledger/chain", .sees = &.{ "core", "runs/ledger" } },
    .{ .name = "runs/ledger/record", .sees = &.{ "core", "mesh", "mesh/store", "runs/ledger" }, .libs = &.{"sodium"} },
    .{ .name = "node/sandbox", .light = true, .threads = true, .sees = &.{"core"}, .libs = &.{ "m", "pthread" }, .runner = true },
    .{ .name = "client", .light = true, .threads = true, .sees = &.{ "core", "gossip/reduce" }, .libs = &.{"pthread"} }, // libmycel, and the command line's talk with its peer
    .{ .name = "node/job/mount", .parts = &.{ "client", "fuse", "server" }, .threads = true, .sees = &.{ "core", "client" }, .libs = &.{ "sodium", "jansson", "pthread", "z" } }, // it opens libfuse3 at run time
    .{ .name = "node/atlas", .sees = &.{"core"}, .libs = &.{ "m", "jansson" } },
    // Only hip/gpu calls a GPU's driver. All others use its objects (hip/gpu/gpu_device.h).
    .{ .name = "hip", .parts = &.{"gpu"}, .private = &.{"hip/gpu/driver.h"}, .light = true, .sees = &.{"core"}, .libs = &.{ "m", "pthread" }, .images = true },
    .{ .name = "runs", .sees = &.{ "core", "gossip", "gossip/reduce", "runs/ledger", "runs/ledger/chain" } },
    .{ .name = "runs/council", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "runs/ledger", "runs/ledger/chain", "runs" } },
    .{ .name = "runs/task", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "runs/ledger", "runs/ledger/chain", "runs" } },
    .{ .name = "hip/math", .libs = &.{"m"} },
    // Training of any model: the arithmetic of updates, and the protocol of rounds (runs/train/trainer.h).
    .{ .name = "runs/train/update", .sees = &.{ "core", "hip/math" }, .libs = &.{"m"} },
    .{ .name = "runs/train", .parts = &.{"program"}, .sees = &.{ "core", "gossip", "gossip/reduce", "runs/ledger", "runs/ledger/chain", "runs", "runs/train/update" }, .libs = &.{"m"} },
    .{ .name = "runs/train/public", .sees = &.{ "core", "gossip", "gossip/reduce", "runs/ledger", "runs/ledger/chain", "runs", "runs/train/update", "runs/train" }, .libs = &.{"m"} },
    .{ .name = "sched/steps", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "sched" } },
    // Users' own kernels (hip/user/README.md).
    .{ .name = "hip/user/device", .light = true, .sees = &.{"hip"} },
    .{ .name = "hip/user/formats", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "hip/user/device" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/user/cpu", .light = true, .sees = &.{ "core", "gossip/reduce", "hip/user/device", "hip/user/formats" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/user/ir", .light = true, .sees = &.{ "core", "hip/user/formats", "hip/user/cpu" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/user/analysis", .light = true, .sees = &.{ "core", "hip/user/device", "hip/user/formats", "hip/user/ir" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/user/passes", .light = true, .sees = &.{ "core", "gossip/reduce", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/user/vectoriser", .light = true, .sees = &.{ "core", "gossip/reduce", "hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/user/compiler", .light = true, .sees = &.{ "core", "gossip/reduce", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/passes", "hip/user/vectoriser" }, .libs = &.{ "m", "pthread" } },
    // It has no sources. Its tests and fuzzers run these layers together.
    .{ .name = "hip/user", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "hip", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/passes", "hip/user/vectoriser", "hip/user/compiler" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/launcher", .light = true, .sees = &.{ "core", "gossip/reduce", "hip", "hip/user/formats", "hip/user/cpu" } },
    // Arrays that kernels change: the queues of libmycel, and their holders on a mesh.
    .{ .name = "hip/arrays/common", .threads = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/user/compiler", "hip/launcher" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/arrays/cores", .threads = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/user/compiler", "hip/launcher", "hip/arrays/common" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/arrays/gpus", .threads = true, .helpers = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/user/compiler", "hip/launcher", "hip/arrays/common", "hip/arrays/cores" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/arrays/keeper", .threads = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/launcher", "hip/arrays/common" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/arrays/holder", .threads = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/launcher", "hip/arrays/common", "hip/arrays/cores", "hip/arrays/gpus" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/arrays/leader", .threads = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/user/compiler", "hip/launcher", "hip/arrays/common" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/arrays/queue", .threads = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/compiler", "hip/launcher", "hip/arrays/common", "hip/arrays/cores", "hip/arrays/gpus", "hip/arrays/leader" }, .libs = &.{ "m", "pthread" } },
    // It has no sources. Its tests and fuzzers run these parts together.
    .{ .name = "hip/arrays", .threads = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/user/compiler", "hip/launcher", "hip/arrays/common", "hip/arrays/cores", "hip/arrays/gpus", "hip/arrays/keeper", "hip/arrays/holder", "hip/arrays/leader", "hip/arrays/queue" }, .libs = &.{ "m", "pthread" } },
    // The runtime and the libraries of programs that `mycel cc` builds. Only libmycel has them.
    .{ .name = "hip/toolkit", .parts = &.{"include"}, .threads = true, .sees = &.{ "core", "client", "gossip/reduce", "sched", "hip", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/passes", "hip/user/compiler", "hip/launcher", "hip/arrays/common", "hip/arrays/cores", "hip/arrays/gpus", "hip/arrays/queue" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "runs/group", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "runs/ledger", "runs/ledger/chain", "runs" }, .libs = &.{"sodium"} },
    .{
        .name = "node",
        .light = true,
        .threads = true,
        .parts = &.{ "compute", "control", "doctor", "home", "look", "net", "overview", "store" },
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "node/atlas", "hip", "runs", "node/sandbox" },
        .libs = &.{ "zmq", "sodium", "hwloc", "jansson", "pthread", "zstd", "miniupnpc" },
        .page = true,
    },
    // The journals of all kinds of runs, their removal, and their credits.
    .{ .name = "node/runs", .light = true, .threads = true, .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs/ledger/record", "runs", "node" } },
    // The kinds of work: none sees another (node/driver.h).
    .{
        .name = "node/task",
        .parts = &.{ "film", "gpus", "kernel", "scripts", "total", "workers" },
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs/ledger/record", "node/atlas", "hip", "runs", "runs/task", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/user/compiler", "hip/launcher", "hip/arrays/keeper", "node/sandbox", "node", "node/runs" },
    },
    // Users' jobs, in the workers of node/task.
    .{
        .name = "node/job",
        .parts = &.{ "network", "spool" },
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs/ledger/record", "node/atlas", "hip", "runs", "runs/task", "hip/user/formats", "hip/launcher", "hip/arrays/keeper", "node/sandbox", "node/job/mount", "node", "node/runs", "node/task" },
    },
    // Shards in memory, and steps over them in the workers of node/task.
    .{
        .name = "node/steps",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "node/atlas", "hip", "runs", "runs/task", "sched/steps", "hip/user/formats", "hip/user/cpu", "hip/launcher", "node/sandbox", "node", "node/task", "node/runs" },
    },
    .{
        .name = "node/group",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "node/atlas", "hip", "runs", "runs/group", "node" },
    },
    // Messages between programs that use libmycel.
    .{
        .name = "node/apps",
        .light = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "hip", "runs", "node" },
    },
    // What a peer learns about the others: their problems, load, hardware and logs.
    .{
        .name = "node/inspect",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "node/atlas", "hip", "runs", "node" },
    },
    // Rotations of a cluster's file.
    .{
        .name = "node/cluster",
        .light = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs", "node" },
    },
    .{
        .name = "node/council",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs", "runs/council", "node" },
    },
    .{
        .name = "tools",
        .light = true,
        .threads = true,
        .toolkit = true,
        .parts = &.{ "cc", "cli", "cluster", "doctor", "job", "kernel", "look", "open", "record", "store", "task", "text" },
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "node/atlas", "runs", "runs/task", "hip/user/device", "hip/user/formats", "hip/user/cpu", "hip/user/ir", "hip/user/analysis", "hip/user/passes", "hip/user/compiler", "hip/launcher", "hip/arrays/common", "hip/arrays/cores", "hip/arrays/gpus", "hip/arrays/holder", "hip/arrays/queue", "node/sandbox", "node/job/mount", "node", "node/task", "node/job", "node/steps", "node/group", "node/council", "node/apps", "node/inspect", "node/cluster", "hip", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs/ledger/record", "node/runs" },
        .libs = &.{ "jansson", "ncursesw", "tinfo", "pthread", "png", "z", "zstd" },
    },
    // `mycel lab`: real peers, started as a user starts them.
    .{ .name = "tools/lab", .light = true, .sees = &.{ "core", "client", "node/sandbox", "node", "tools" }, .libs = &.{"jansson"} },
};

/// The language-model application.
pub const llm = [_]Module{
    .{ .name = "llm/hip", .parts = &.{ "cpu", "gpu" }, .threads = true, .sees = &.{ "core", "hip", "hip/math" }, .libs = &.{ "m", "pthread" } },
    .{
        .name = "llm/model", .threads = true,
        .parts = &.{ "answer", "files", "jinja", "text" },
        .sees = &.{ "core", "hip", "hip/math", "runs/train/update", "llm/hip" },
        .libs = &.{ "m", "jansson" },
    },
    .{ .name = "llm/search", .sees = &.{ "core", "llm/model", "hip", "hip/math", "runs/train/update", "llm/hip" }, .libs = &.{"stemmer"} }, // in users' documents
    .{ .name = "llm/api", .light = true, .sees = &.{ "core", "llm/model", "hip", "hip/math", "runs/train/update", "llm/hip" }, .libs = &.{ "m", "jansson" } },
    .{
        .name = "llm/jobs/train",
        .sees = &.{ "core", "gossip", "gossip/reduce", "runs/ledger", "runs/ledger/chain", "llm/model", "runs", "runs/train", "hip", "hip/math", "runs/train/update", "llm/hip" },
        .libs = &.{"m"},
    },
    .{ .name = "llm/jobs/serve", .light = true, .sees = &.{ "core", "gossip" }, .libs = &.{"m"} },
    .{
        .name = "llm/record",
        .threads = true,
        .sees = &.{ "core", "gossip", "gossip/reduce", "mesh", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs/ledger/record", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "runs", "runs/train", "runs/train/public", "llm/jobs/train", "runs/task", "runs/council" },
        .libs = &.{ "sodium", "jansson" },
    },
    // What several kinds of work use, and then the kinds: none sees another (node/driver.h).
    .{
        .name = "llm/node/models",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "llm/api", "runs", "runs/train", "runs/train/public", "llm/jobs/train", "llm/record", "node", "node/runs" },
    },
    // Runs models for whoever asks.
    .{
        .name = "llm/node/inference",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "node/atlas", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "llm/api", "runs", "runs/train", "llm/jobs/train", "llm/jobs/serve", "node", "llm/node/models", "node/runs" },
    },
    // Texts of this machine from which models answer.
    .{
        .name = "llm/node/documents",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "llm/api", "llm/search", "runs", "runs/train", "llm/jobs/train", "llm/jobs/serve", "node", "llm/node/models", "llm/node/inference", "node/runs" },
    },
    .{
        .name = "llm/node/train",
        .parts = &.{ "lesson", "program" },
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "node/atlas", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "llm/api", "llm/search", "runs", "runs/train", "runs/train/public", "runs/council", "llm/jobs/train", "llm/record", "node", "llm/node/models", "llm/node/inference", "llm/node/documents", "node/runs" },
        .libs = &.{"m"},
    },
    // Stewards and guests of public runs.
    .{
        .name = "llm/node/public",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs/ledger/record", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "runs", "runs/train", "runs/train/public", "runs/council", "llm/jobs/train", "llm/record", "node", "node/runs", "llm/node/models" },
        .libs = &.{"m"},
    },
    // Has node/task/scripts start the scripts of programs' runs.
    .{
        .name = "llm/node/train/launch",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "hip", "hip/launcher", "hip/math", "runs/train/update", "llm/hip", "llm/model", "runs", "runs/train", "llm/jobs/train", "runs/task", "node/sandbox", "node", "node/runs", "llm/node/models", "node/task" },
    },
    // Parts of tasks in which a model reads a file.
    .{
        .name = "llm/node/evaluate",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "llm/api", "runs", "runs/train", "llm/jobs/train", "runs/task", "llm/jobs/serve", "node/sandbox", "node", "node/runs", "llm/node/models", "llm/node/inference", "node/task" },
    },
    .{
        .name = "llm/node/serve",
        .parts = &.{ "http", "remote", "search", "upstream" },
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "node/atlas", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "llm/api", "llm/search", "runs", "runs/train", "llm/jobs/train", "llm/jobs/serve", "node", "llm/node/models", "llm/node/inference", "llm/node/documents", "node/runs" },
    },
    .{
        .name = "llm/node/record",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs/ledger/record", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "runs", "runs/train", "runs/train/public", "llm/jobs/train", "runs/council", "llm/record", "node", "llm/node/models", "node/runs" },
    },
    // The application's commands, and its table for the runtime (tools/application.h).
    .{
        .name = "llm/tools",
        .light = true,
        .threads = true,
        .parts = &.{ "data", "hub", "record", "serve", "train" },
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "runs/ledger/record", "node/atlas", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "llm/api", "runs", "runs/train", "runs/train/public", "llm/jobs/train", "llm/record", "node/sandbox", "node", "node/runs", "tools", "llm/node/models", "llm/node/inference", "llm/node/train", "llm/node/public", "llm/node/train/launch", "llm/node/evaluate", "llm/node/serve", "llm/node/record" },
        .libs = &.{ "jansson", "pthread", "z", "zip", "expat" },
    },
};

comptime {
    @setEvalBranchQuota(100_000);
    for (runtime) |module| for (module.sees) |seen| {
        if (isLlm(seen)) @compileError(module.name ++ " is part of the runtime and can't see " ++ seen ++ ": add a hook (tools/application.h)");
    };
}

pub fn named(name: []const u8) Module {
    for (modules) |module| if (std.mem.eql(u8, module.name, name)) return module;
    unreachable;
}

pub fn isLlm(path: []const u8) bool {
    return std.mem.startsWith(u8, path, "llm/");
}

/// Folders inside `tools/` and `bench/` that link modules directly and are called by the command line.
pub const programs = [_]Module{
    .{ .name = "bench/sim/peers", .light = true, .sees = &.{ "core", "bench/sim", "gossip", "gossip/reduce", "mesh/store", "runs/ledger", "runs/ledger/chain", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "runs", "runs/train", "runs/train/public", "llm/jobs/train", "runs/task", "sched/steps", "runs/group", "runs/council" } },
    .{
        .name = "bench",
        .light = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "mesh/store", "runs/ledger", "runs/ledger/chain", "node/atlas", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model", "runs", "runs/train", "runs/train/public", "llm/jobs/train", "llm/record", "runs/task", "hip/user/formats", "hip/user/cpu", "hip/user/analysis", "hip/user/compiler", "runs/council", "node" },
        .libs = &.{ "jansson", "zmq" },
    },
};

/// Instruction sets by the end of a file's name; everything else is built for the baseline machine, so that one
/// binary runs anywhere and picks its kernels once, at start. Zig takes the features (its own list overrides -m flags),
/// clang the flags.
pub const Isa = struct {
    suffix: []const u8,
    arch: std.Target.Cpu.Arch,
    features: std.Target.Cpu.Feature.Set,
    flags: []const []const u8,
};
pub const isas = [_]Isa{
    .{
        .suffix = "_avx512.c",
        .arch = .x86_64,
        .features = std.Target.x86.featureSet(&.{ .avx512f, .avx512bw, .avx512dq, .avx512vl, .avx2, .fma }),
        .flags = &.{ "-mavx512f", "-mavx512bw", "-mavx512dq", "-mavx512vl", "-mavx2", "-mfma" },
    },
    .{
        .suffix = "_vnni.c",
        .arch = .x86_64,
        .features = std.Target.x86.featureSet(&.{ .avx512f, .avx512bw, .avx512dq, .avx512vl, .avx512vnni, .avx2, .fma, .f16c }),
        .flags = &.{ "-mavx512f", "-mavx512bw", "-mavx512dq", "-mavx512vl", "-mavx512vnni", "-mavx2", "-mfma", "-mf16c" },
    },
    .{
        .suffix = "_neon.c",
        .arch = .aarch64,
        .features = std.Target.aarch64.featureSet(&.{.neon}),
        .flags = &.{},
    },
    .{
        .suffix = "_dotprod.c",
        .arch = .aarch64,
        .features = std.Target.aarch64.featureSet(&.{ .neon, .dotprod }),
        .flags = &.{"-march=armv8-a+dotprod"},
    },
    .{
        .suffix = "_i8mm.c",
        .arch = .aarch64,
        .features = std.Target.aarch64.featureSet(&.{ .neon, .dotprod, .i8mm }),
        .flags = &.{"-march=armv8-a+dotprod+i8mm"},
    },
    .{
        .suffix = "_avx2.c",
        .arch = .x86_64,
        .features = std.Target.x86.featureSet(&.{ .avx2, .fma, .f16c }),
        .flags = &.{ "-mavx2", "-mfma", "-mf16c" },
    },
};

/// Every translation unit. `-ffp-contract=off`: a fused multiply-add is written as one or isn't one (docs/specs/numerics.md).
pub const flags = [_][]const u8{
    "-std=gnu11",            "-Wall",             "-Wextra",
    "-Werror",               "-Wshadow",          "-Wstrict-prototypes",
    "-Wmissing-prototypes",  "-Wundef",           "-Wvla",
    "-Wpointer-arith",       "-ffp-contract=off", "-fno-fast-math",
    "-D_GNU_SOURCE",         "-fno-strict-aliasing",
    // An update of a system's library must not stop the build: Debian 13's expat deprecates calls whose successors 12 lacks.
    "-Wno-deprecated-declarations",
};
