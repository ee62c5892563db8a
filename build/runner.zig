//! The first process of a reused sandbox (node/sandbox/runner/main.c): a program of its own, as bytes in an object.
const std = @import("std");
const system = @import("system.zig");

pub fn object(b: *std.Build, target: std.Build.ResolvedTarget) std.Build.LazyPath {
    const root = b.createModule(.{ .target = target, .optimize = .ReleaseSmall, .link_libc = true, .strip = true });
    // Copies, so that a change of these files, and of no other, builds it again.
    const files = b.addWriteFiles();
    _ = files.addCopyFile(b.path("node/sandbox/runner.h"), "node/sandbox/runner.h");
    root.addIncludePath(files.getDirectory());
    inline for (.{ "main.c", "watchdog.c" }) |name| {
        const file = files.addCopyFile(b.path("node/sandbox/runner/" ++ name), name);
        root.addCSourceFile(.{ .file = file, .flags = &.{ "-std=gnu11", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror" } });
    }
    const program = b.addExecutable(.{ .name = "runner", .root_module = root });
    system.omitCompilerLibrary(program);

    const text =
        \\.section .rodata
        \\.globl runner_image, runner_image_size
        \\runner_image: .incbin "runner"
        \\runner_image_end: .byte 0
        \\.balign 8
        \\runner_image_size: .quad runner_image_end - runner_image
        \\.section .note.GNU-stack,"",%progbits
        \\
    ;
    const run = b.addSystemCommand(&.{ b.graph.zig_exe, "clang", "-c", b.fmt("--target={s}-linux-gnu", .{@tagName(target.result.cpu.arch)}) });
    run.setName("the sandbox's runner");
    run.addPrefixedDirectoryArg("-I", program.getEmittedBinDirectory());
    run.addFileInput(program.getEmittedBin());
    run.addFileArg(b.addWriteFiles().add("runner.S", text));
    run.addArg("-o");
    return run.addOutputFileArg("runner.o");
}
