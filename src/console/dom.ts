// The web console's helpers for building DOM elements, such as forms, buttons and tables. Strings always
// become text nodes or plain attributes, so data from a cluster is never parsed as HTML.

export type Child = Node | string | number | undefined | false;
type Handler = (event: Event) => unknown;
type Properties = Readonly<Record<string, string | number | boolean | undefined | Handler>>;

/** @param properties attributes, and event handlers keyed by event name */
export function h<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Properties = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== undefined && value !== false) element.setAttribute(name, String(value));
  }
  fill(element, ...children);
  return element;
}

/** Replaces an element's children. */
export function fill(element: Element, ...children: readonly Child[]): void {
  const shown = children.filter((child) => child !== undefined && child !== false);
  element.replaceChildren(...shown.map((child) => (typeof child === "number" ? String(child) : child)));
}

/** A form that calls `work` on submit, and displays any error that it throws. */
export function form(
  properties: Properties,
  work: (fields: Readonly<Record<string, string>>) => Promise<unknown> | unknown,
  ...children: readonly Child[]
): HTMLFormElement {
  const failure = h("p", { class: "failure", role: "alert" });
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    failure.textContent = "";
    const fields = Object.fromEntries(
      [...new FormData(element)].map(([name, value]) => [name, String(value)]),
    );
    element.setAttribute("aria-busy", "true");
    try {
      await work(fields);
    } catch (error) {
      failure.textContent = messageOf(error);
    }
    element.removeAttribute("aria-busy");
  };
  const element = h("form", { ...properties, submit }, ...children, failure);
  return element;
}

/** A form for a key or a prefix. @param open is called with the input */
export function keyForm(
  label: string,
  placeholder: string,
  text: string,
  open: (key: string) => void,
): HTMLFormElement {
  const input = h("input", { name: "key", placeholder, spellcheck: false, autocapitalize: "none" });
  const parts = [h("label", {}, label, input), h("button", {}, text)];
  return form({ class: "search", role: "search" }, ({ key }) => open(key), ...parts);
}

/** A button that does not submit a form. @param classes its CSS classes */
export function button(text: string, classes: string, click: Handler): HTMLButtonElement {
  return h("button", { type: "button", class: classes, click }, text);
}

export function table(classes: string, head: readonly string[], body: HTMLElement): HTMLElement {
  const titles = head.map((text) => h("th", { scope: "col" }, text));
  return h("table", { class: classes }, h("thead", {}, h("tr", {}, ...titles)), body);
}

/**
 * A button for an irreversible action. The first click asks for confirmation, and the second one performs it.
 */
export function sureButton(text: string, question: string, work: () => Promise<unknown>): HTMLElement {
  const failure = h("span", { class: "failure", role: "alert" });
  const reset = (): void => {
    element.textContent = text;
    element.classList.remove("sure");
  };
  const element = button(text, "danger", async (event) => {
    // A double click is too fast for the user to have read the question.
    if ((event as UIEvent).detail > 1) return;
    if (!element.classList.contains("sure")) {
      element.textContent = question;
      element.classList.add("sure");
      return;
    }
    try {
      await work();
    } catch (error) {
      failure.textContent = messageOf(error);
    }
    reset();
  });
  element.addEventListener("blur", reset);
  return h("span", { class: "edits" }, element, failure);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function plural(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

/** Returns the local time with its UTC offset, in a form that the time flags of etcdctl and etcdutl accept. */
export function timeText(timeMs: number): string {
  const offsetMs = -new Date(timeMs).getTimezoneOffset() * 60_000;
  const local = new Date(timeMs + offsetMs).toISOString().slice(0, 19).replace("T", " ");
  return `${local} ${zoneText(timeMs)}`;
}

/** Returns the browser's UTC offset at a time, such as UTC+01:00. */
export function zoneText(timeMs: number): string {
  const offsetMs = -new Date(timeMs).getTimezoneOffset() * 60_000;
  return `UTC${offsetMs < 0 ? "-" : "+"}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
}
