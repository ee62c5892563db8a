//! The files in the folders of hip/toolkit/ as bytes in an object (tools/cc/headers.h): each one's path within hip/toolkit/ and its text, both
//! followed by a NUL. An empty path ends them.
const std = @import("std");
const sources = @import("sources.zig");

const folder = "hip/toolkit";

fn paths(b: *std.Build) []const []const u8 {
    const io = b.graph.io;
    var list = std.ArrayList([]const u8).empty;
    var dir = b.build_root.handle.openDir(io, folder, .{ .iterate = true }) catch @panic("cannot open " ++ folder);
    defer dir.close(io);
    var walker = dir.walk(b.allocator) catch @panic("OOM");
    defer walker.deinit();
    while (walker.next(io) catch @panic("cannot list " ++ folder)) |entry| {
        if (entry.kind == .file and entry.path.len > entry.basename.len) list.append(b.allocator, b.dupe(entry.path)) catch @panic("OOM");
    }
    std.mem.sort([]const u8, list.items, {}, struct {
        fn less(_: void, x: []const u8, y: []const u8) bool {
            return std.mem.lessThan(u8, x, y);
        }
    }.less);
    return list.items;
}

pub fn object(b: *std.Build, arch: std.Target.Cpu.Arch) std.Build.LazyPath {
    var all = std.ArrayList(u8).empty;
    for (paths(b)) |path| {
        const text = sources.textOf(b, b.pathJoin(&.{ folder, path }));
        all.appendSlice(b.allocator, b.fmt("{s}\x00{s}\x00", .{ path, text })) catch @panic("OOM");
    }
    const files = b.addWriteFiles();
    _ = files.add("headers", all.items);
    const text =
        \\.section .rodata
        \\.globl toolkit_headers
        \\toolkit_headers: .incbin "headers"
        \\.byte 0
        \\.section .note.GNU-stack,"",%progbits
        \\
    ;
    const run = b.addSystemCommand(&.{ b.graph.zig_exe, "clang", "-c", b.fmt("--target={s}-linux-gnu", .{@tagName(arch)}) });
    run.setName("the toolkit's headers");
    run.addPrefixedDirectoryArg("-I", files.getDirectory());
    run.addFileArg(b.addWriteFiles().add("toolkit.S", text));
    run.addArg("-o");
    return run.addOutputFileArg("toolkit.o");
}
