// Answers to modals, and the texts of components.
import { expect, test } from "vitest";
import { type ColorPicker, type Component, type Group, type ModalPart, type TextInput, textOf } from "./components.ts";
import type { Modal } from "./interactions.ts";
import { faultOf, firstAnswer, shapeOf, submission } from "./modals.ts";
import type { Message } from "../api/types.ts";

const name: TextInput = { type: 4, custom_id: "name", style: 1, min_length: 2, max_length: 3 };
const options = ["a", "b", "c"].map((value) => ({ label: value, value, default: value === "b" }));
const boxes: Group = { type: 22, custom_id: "boxes", options, min_values: 2 };

test("an answer is checked as the server checks it", () => {
  expect(faultOf(name, "  ")).toEqual({ kind: "required" });
  expect(faultOf({ ...name, required: false }, "")).toBeUndefined();
  expect(faultOf(name, "🔥")).toEqual({ kind: "short", count: 2 });
  expect(faultOf(name, "🔥🔥🔥")).toBeUndefined();
  expect(faultOf(name, "abcd")).toEqual({ kind: "long", count: 3 });
  expect(faultOf(boxes, ["a"])).toEqual({ kind: "few", count: 2 });
  expect(faultOf(boxes, ["a", "b", "c"])).toBeUndefined();
  expect(faultOf({ type: 19, custom_id: "file" }, ["0", "1"])).toEqual({ kind: "many", count: 1 });
  const upload = { type: 19 as const, custom_id: "file", file_types: ["video", ".pdf"] };
  expect(faultOf(upload, [new File([], "A.MOV")])).toBeUndefined();
  expect(faultOf(upload, [new File([], "a.pdf.exe")])).toEqual({ kind: "fileType", types: ".mp4, .mov, .qt, .webm, .pdf" });
});

test("files of several inputs are numbered through", () => {
  const [one, two] = [new File([], "one"), new File([], "two")] as [File, File];
  const parts = ["x", "y"].map((id): ModalPart => ({ type: 18, label: id, component: { type: 19, custom_id: id } }));
  const { components, files } = submission(parts, [[one], [two]]);
  expect(files).toEqual([one, two]);
  expect(components).toMatchObject([{ component: { values: ["0"] } }, { component: { values: ["1"] } }]);
  expect(firstAnswer({ type: 18, label: "", component: boxes })).toEqual(["b"]);
});

test("modals differ by what they show, not by their IDs", () => {
  const modal = (input: Partial<TextInput>) => ({ application: { id: "1" }, title: "T", components: [{ type: 1, components: [{ ...name, ...input }] }] }) as Modal<ModalPart>;
  expect(shapeOf(modal({ custom_id: "other" }))).toBe(shapeOf(modal({})));
  expect(shapeOf(modal({ value: "ann" }))).not.toBe(shapeOf(modal({})));
});

test("the text of a hidden container stays a spoiler", () => {
  const components: Component[] = [
    { type: 10, content: "The end:" },
    { type: 17, accent_color: null, spoiler: true, components: [{ type: 10, content: "all ||is|| well" }] },
  ];
  expect(textOf({ content: "", components } as Message)).toBe("The end:\n\n||all is well||");
});

test("the label of a collapsible item is a literal heading", () => {
  const faq: Component = { type: 24, items: [{ label: "Is 2*3\nsix? ", components: [{ type: 10, content: "Yes" }] }] };
  const textIn = (top: Component) => textOf({ content: "", components: [top] } as Message);
  expect(textIn(faq)).toBe("**Is 2\\*3 six?**\n\nYes");
  expect(textIn({ type: 17, accent_color: null, spoiler: true, components: [faq] })).toBe("||**Is 2\\*3 six?**||\n\n||Yes||");
});

test("a color is typed in hex and submitted as an integer", () => {
  const picker: ColorPicker = { type: 28, custom_id: "color" };
  const part = (more: Partial<ColorPicker> = {}): ModalPart => ({ type: 18, label: "", component: { ...picker, ...more } });
  expect([part(), part({ default: 0 }), part({ default: 0x5029 })].map(firstAnswer)).toEqual(["", "#000000", "#005029"]);
  expect(["", "#12", "red", "#000000"].map((text) => faultOf(picker, text)?.kind)).toEqual(["required", "color", "color", undefined]);
  expect(faultOf({ ...picker, required: false }, " ")).toBeUndefined();
  const { components } = submission([part(), part(), part(), part()], ["#000000", " F80 ", "#005029", ""]);
  expect(components).toMatchObject([0, 0xff8800, 0x5029, null].map((value) => ({ component: { value } })));
});
