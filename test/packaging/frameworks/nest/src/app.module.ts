// A NestJS application. ../../run.mjs describes its routes.

import { setTimeout as sleep } from "node:timers/promises";
import {
  Controller,
  Get,
  Injectable,
  Logger,
  Module,
  type OnApplicationShutdown,
  type OnModuleInit,
  Post,
} from "@nestjs/common";
import { Client, EtcdError, type Leadership, op, type View } from "etcd-ts-client";
import { ErrLeaseNotFound } from "etcd-ts-client/proto";

@Injectable()
class Scheduler implements OnModuleInit, OnApplicationShutdown {
  private readonly name = process.env.NAME ?? "test";
  private leading: Promise<void> | undefined;

  constructor(private readonly client: Client) {}

  onModuleInit(): void {
    this.leading = this.client.lead("scheduler", this.name, (leadership) => this.schedule(leadership));
  }

  async onApplicationShutdown(): Promise<void> {
    await this.client.shutdown();
    await this.leading;
  }

  private async schedule(leadership: Leadership): Promise<void> {
    while (!leadership.signal.aborted) {
      await leadership.whileLeader([op.put("active", this.name)]);
      await sleep(100);
    }
  }
}

@Controller("api")
export class AppController implements OnModuleInit {
  private readonly logger = new Logger(AppController.name);
  private config: View<string> | undefined;

  constructor(private readonly client: Client) {}

  async onModuleInit(): Promise<void> {
    this.config = await this.client.view("config/");
  }

  @Get("state")
  state(): { flag: string | undefined } {
    return { flag: this.config?.get("config/flag") };
  }

  @Post("visit")
  visit(): Promise<{ visits: number }> {
    return this.client.stm(async (transaction) => {
      const visits = Number((await transaction.get("visits")) ?? 0) + 1;
      transaction.put("visits", String(visits));
      return { visits };
    });
  }

  @Get("fail")
  fail(): Promise<unknown> {
    return this.client.kv.put("a", "b", { lease: 7n }).catch((error: unknown) => {
      this.logger.error(error);
      return { isLeaseNotFound: error instanceof EtcdError && error.row === ErrLeaseNotFound };
    });
  }
}

@Module({
  controllers: [AppController],
  providers: [
    Scheduler,
    { provide: Client, useFactory: () => new Client({ endpoints: process.env.ETCD ?? "" }) },
  ],
})
export class AppModule {}
