// Tests when a location is described without the labels of its histories.

import { expect, test, vi } from "vitest";
import { LABELS_DIRECTORY } from "../labels.js";
import { MemoryStore } from "../store/memory-store.js";
import { httpError } from "../store/testkit.js";
import { type Inventory, loadInventory } from "./inventory.js";

function inventoryAfter(error: Error): Promise<Inventory> {
  const store = new MemoryStore();
  vi.spyOn(store, "list").mockImplementation(async (directory) => {
    if (directory === LABELS_DIRECTORY) throw error;
    return [];
  });
  return loadInventory(store);
}

test("labels that the user may not list cause a warning", async () => {
  expect((await inventoryAfter(httpError(403, "Access Denied"))).warning).toContain("Access Denied");
});

test("a listing of the labels that a retry may complete is an error", async () => {
  await expect(inventoryAfter(httpError(503, "SlowDown"))).rejects.toThrow("SlowDown");
});
