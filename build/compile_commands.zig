//! `zig build compile-commands`: compile_commands.json at the root, by which editors (clangd) follow the code. Headers are
//! found where they lie, not in the build's folders of links, so an include that the layers forbid shows in the build alone.
const std = @import("std");
const layers = @import("layers.zig");
const sources = @import("sources.zig");

const Command = struct { directory: []const u8, file: []const u8, arguments: []const []const u8 };

pub fn step(b: *std.Build) void {
    b.step("compile-commands", "compile_commands.json for editors").makeFn = write;
}

fn write(own: *std.Build.Step, _: std.Build.Step.MakeOptions) !void {
    const b = own.owner;
    var commands = std.ArrayList(Command).empty;
    for (layers.modules ++ layers.programs) |module| {
        if (std.mem.indexOfScalar(u8, module.name, '/') == null) try addFolder(b, module.name, &commands);
    }
    try addFolder(b, "llm", &commands);
    try addFolder(b, "tests", &commands);
    const text = try std.json.Stringify.valueAlloc(b.allocator, commands.items, .{ .whitespace = .indent_1 });
    try b.build_root.handle.writeFile(b.graph.io, .{ .sub_path = "compile_commands.json", .data = text });
}

/// The sources in it and below it.
fn addFolder(b: *std.Build, folder: []const u8, commands: *std.ArrayList(Command)) !void {
    var dir = try b.build_root.handle.openDir(b.graph.io, folder, .{ .iterate = true });
    defer dir.close(b.graph.io);
    var walker = try dir.walk(b.allocator);
    while (try walker.next(b.graph.io)) |entry| {
        if (entry.kind != .file or !std.mem.endsWith(u8, entry.path, ".c")) continue;
        const file = b.pathJoin(&.{ folder, entry.path });
        var arguments = std.ArrayList([]const u8).empty;
        try arguments.appendSlice(b.allocator, &(.{ "clang", "-I.", "-Itests" } ++ layers.flags));
        if (std.mem.startsWith(u8, file, "tests/")) try arguments.append(b.allocator, "-Wno-missing-prototypes");
        if (sources.isaOf(file)) |isa| {
            try arguments.append(b.allocator, b.fmt("--target={t}-linux-gnu", .{isa.arch}));
            try arguments.appendSlice(b.allocator, isa.flags);
        }
        try arguments.appendSlice(b.allocator, &.{ "-c", file });
        try commands.append(b.allocator, .{ .directory = b.pathFromRoot("."), .file = file, .arguments = arguments.items });
    }
}
