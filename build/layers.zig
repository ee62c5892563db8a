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
    /// Debian's libraries that it links.
    libs: []const []const u8 = &.{},
    /// Has threads, or calls what has: ThreadSanitizer looks at its tests.
    threads: bool = false,
    /// Computes little: it is compiled to be small, and for the sanitizers without optimisation, which takes a third of
    /// the time.
    light: bool = false,
    /// Holds the GPUs' images (build/gpu.zig).
    images: bool = false,
    /// Holds the live page (build/page.zig).
    page: bool = false,
    /// Holds the first process of reused sandboxes (build/runner.zig).
    runner: bool = false,
};

/// In link order: a module stands after everything that it sees.
pub const modules = [_]Module{
    .{ .name = "core", .libs = &.{ "sodium", "jansson" } },
    .{ .name = "sim", .sees = &.{"core"} }, // a simulated world: for the simulator and for tests, which all see it
    .{ .name = "gossip", .sees = &.{"core"}, .libs = &.{"m"} },
    .{ .name = "gossip/reduce", .sees = &.{"core"}, .libs = &.{"m"} },
    .{ .name = "mesh", .parts = &.{ "bulk", "discovery", "identity", "relay" }, .light = true, .threads = true, .sees = &.{"core"}, .libs = &.{ "zmq", "sodium", "msgpackc", "crypto", "pthread" } },
    .{ .name = "sched", .light = true, .sees = &.{"core"}, .libs = &.{"hwloc"} },
    .{ .name = "store", .parts = &.{"keep"}, .sees = &.{"core"}, .libs = &.{"sodium"} },
    .{ .name = "ledger", .sees = &.{"core"} },
    .{ .name = "ledger/chain", .sees = &.{ "core", "ledger" } },
    .{ .name = "ledger/record", .sees = &.{"core"}, .libs = &.{"sodium"} },
    .{ .name = "sandbox", .light = true, .threads = true, .sees = &.{"core"}, .libs = &.{ "m", "pthread" }, .runner = true },
    .{ .name = "client", .light = true, .threads = true, .sees = &.{ "core", "gossip/reduce" }, .libs = &.{"pthread"} }, // libmycel, and the command line's talk with its peer
    .{ .name = "atlas", .sees = &.{"core"}, .libs = &.{ "m", "jansson" } },
    .{ .name = "hip", .parts = &.{ "cpu", "gpu" }, .threads = true, .sees = &.{"core"}, .libs = &.{ "m", "pthread" }, .images = true },
    .{
        .name = "model", .threads = true,
        .parts = &.{ "answer", "files", "jinja", "text" },
        .sees = &.{ "core", "hip" },
        .libs = &.{ "m", "jansson" },
    },
    .{ .name = "search", .sees = &.{ "core", "model" }, .libs = &.{"stemmer"} }, // in users' documents
    .{ .name = "api", .light = true, .sees = &.{ "core", "model" }, .libs = &.{ "m", "jansson" } },
    .{ .name = "jobs", .sees = &.{ "core", "gossip", "gossip/reduce", "ledger", "ledger/chain" } },
    .{
        .name = "jobs/train",
        .sees = &.{ "core", "gossip", "gossip/reduce", "ledger", "ledger/chain", "model", "jobs" },
        .libs = &.{"m"},
    },
    .{ .name = "jobs/council", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "ledger", "ledger/chain", "jobs" } },
    .{ .name = "jobs/task", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "ledger", "ledger/chain", "jobs" } },
    .{ .name = "jobs/steps", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "sched", "jobs/task" } },
    // Users' own kernels.
    .{ .name = "hip/user", .parts = &.{"device"}, .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "hip", "jobs/task" }, .libs = &.{ "m", "pthread" } },
    .{ .name = "hip/launcher", .light = true, .sees = &.{ "core", "gossip/reduce", "hip", "hip/user" } },
    .{ .name = "jobs/group", .light = true, .sees = &.{ "core", "gossip", "gossip/reduce", "ledger", "ledger/chain", "jobs" }, .libs = &.{"sodium"} },
    .{ .name = "jobs/serve", .light = true, .sees = &.{ "core", "gossip" }, .libs = &.{"m"} },
    .{
        .name = "record",
        .threads = true,
        .sees = &.{ "core", "gossip", "gossip/reduce", "mesh", "store", "ledger", "ledger/chain", "ledger/record", "hip", "model", "jobs", "jobs/train", "jobs/task", "jobs/council" },
        .libs = &.{ "sodium", "jansson" },
    },
    .{
        .name = "node",
        .light = true,
        .threads = true,
        .parts = &.{ "compute", "control", "doctor", "home", "look", "net", "store" },
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "atlas", "hip", "jobs", "sandbox" },
        .libs = &.{ "zmq", "sodium", "hwloc", "jansson", "pthread", "zstd" },
        .page = true,
    },
    // The journals of all kinds of runs, their removal, and their credits.
    .{ .name = "node/runs", .light = true, .threads = true, .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "store", "ledger", "ledger/chain", "jobs", "node" } },
    // What several kinds of work use, and then the kinds: none sees another (node/driver.h).
    .{
        .name = "node/models",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "hip", "model", "api", "jobs", "jobs/train", "node", "node/runs" },
    },
    // Runs models for whoever asks.
    .{
        .name = "node/inference",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "atlas", "hip", "model", "api", "jobs", "jobs/train", "jobs/serve", "node", "node/models", "node/runs" },
    },
    // Texts of this machine from which models answer.
    .{
        .name = "node/documents",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "hip", "model", "api", "search", "jobs", "jobs/train", "jobs/serve", "node", "node/models", "node/inference", "node/runs" },
    },
    .{
        .name = "node/train",
        .parts = &.{"lesson"},
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "atlas", "hip", "model", "api", "search", "jobs", "jobs/train", "record", "node", "node/models", "node/inference", "node/documents", "node/runs" },
        .libs = &.{"m"},
    },
    .{
        .name = "node/task",
        .parts = &.{ "film", "kernel", "total", "workers" },
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "atlas", "hip", "jobs", "jobs/task", "hip/user", "hip/launcher", "sandbox", "node", "node/runs" },
    },
    // Parts of tasks in which a model reads a file.
    .{
        .name = "node/evaluate",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "hip", "model", "api", "jobs", "jobs/train", "jobs/task", "jobs/serve", "sandbox", "node", "node/runs", "node/models", "node/inference", "node/task" },
    },
    // Shards in memory, and steps over them in the workers of node/task.
    .{
        .name = "node/steps",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "atlas", "hip", "jobs", "jobs/task", "jobs/steps", "hip/user", "hip/launcher", "sandbox", "node", "node/task", "node/runs" },
    },
    .{
        .name = "node/group",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "hip", "jobs", "jobs/group", "node" },
    },
    .{
        .name = "node/serve",
        .parts = &.{ "http", "remote", "search", "upstream" },
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "atlas", "hip", "model", "api", "search", "jobs", "jobs/train", "jobs/serve", "node", "node/models", "node/inference", "node/documents", "node/runs" },
    },
    // Messages between programs that use libmycel.
    .{
        .name = "node/apps",
        .light = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "hip", "jobs", "node" },
    },
    // What a peer learns about the others: their problems, load, hardware and logs.
    .{
        .name = "node/inspect",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "hip", "jobs", "node" },
    },
    // Rotations of a cluster's file.
    .{
        .name = "node/cluster",
        .light = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "store", "ledger", "ledger/chain", "jobs", "node" },
    },
    .{
        .name = "node/council",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "store", "ledger", "ledger/chain", "jobs", "jobs/council", "node" },
    },
    .{
        .name = "node/record",
        .light = true,
        .threads = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "ledger/record", "hip", "model", "jobs", "jobs/train", "jobs/council", "record", "node", "node/models", "node/runs" },
    },
    .{
        .name = "tools",
        .light = true,
        .threads = true,
        .parts = &.{ "cli", "cluster", "data", "doctor", "hub", "kernel", "llm", "look", "open", "record", "serve", "store", "task", "text", "train" },
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "atlas", "model", "api", "jobs", "jobs/task", "hip/user", "hip/launcher", "record", "sandbox", "node", "node/models", "node/inference", "node/train", "node/task", "node/steps", "node/group", "node/serve", "node/council", "node/record", "node/apps", "node/inspect", "node/cluster", "hip", "sched", "store", "ledger", "ledger/chain", "node/runs", "node/evaluate" },
        .libs = &.{ "jansson", "ncursesw", "tinfo", "pthread", "png", "z", "zstd", "zip", "expat" },
    },
    // `mycel lab`: real peers, started as a user starts them.
    .{ .name = "sim/lab", .light = true, .sees = &.{ "core", "client", "node", "tools" }, .libs = &.{"jansson"} },
};

/// Folders inside `tools/` and `bench/` that link modules directly and are called by the command line.
pub const programs = [_]Module{
    .{ .name = "sim/peers", .light = true, .sees = &.{ "core", "sim", "gossip", "gossip/reduce", "store", "ledger", "ledger/chain", "hip", "model", "jobs", "jobs/train", "jobs/task", "jobs/steps", "jobs/group", "jobs/council" } },
    .{
        .name = "bench",
        .light = true,
        .sees = &.{ "core", "client", "gossip", "gossip/reduce", "mesh", "sched", "store", "ledger", "ledger/chain", "atlas", "hip", "model", "jobs", "jobs/train", "jobs/task", "hip/user", "jobs/council", "node" },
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

/// Every translation unit. `-ffp-contract=off`: a fused multiply-add is written as one or isn't one (docs/reference/numerics.md).
pub const flags = [_][]const u8{
    "-std=gnu11",            "-Wall",             "-Wextra",
    "-Werror",               "-Wshadow",          "-Wstrict-prototypes",
    "-Wmissing-prototypes",  "-Wundef",           "-Wvla",
    "-Wpointer-arith",       "-ffp-contract=off", "-fno-fast-math",
    "-D_GNU_SOURCE",         "-fno-strict-aliasing",
    // An update of a system's library must not stop the build: Debian 13's expat deprecates calls whose successors 12 lacks.
    "-Wno-deprecated-declarations",
};
