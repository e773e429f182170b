import { expect, test } from "vitest";
import { releasesOf, releasesText } from "./releases.js";
import { member, silent } from "./testkit.js";

const NO_BUILD = { 'etcd_build_info{build="0.1.0+a"}': null };

test("each member is listed with the program and release that its metrics show", () => {
  const members = [
    member(2, { ...NO_BUILD, 'etcd_build_info{build="0.9.0+b"}': 1 }),
    member(1, { ...NO_BUILD, 'etcd_build_info{build="0.9.0+c"}': 1 }),
    member(3),
    member(5, { ...NO_BUILD, 'etcd_server_go_version{server_go_version="go1.25"}': 1 }),
    member(6, NO_BUILD, { metricsFailure: "it serves only gRPC" }),
    silent(7),
  ];
  expect(releasesText(releasesOf(members))).toBe(
    "etcd-ts 0.9.0 on m1, m2; etcd-ts 0.1.0 on m3; etcd 3.7.4 on m5; unknown on m6, m7",
  );
});
