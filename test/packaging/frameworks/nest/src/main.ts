// Starts the NestJS application.

import { NestFactory } from "@nestjs/core";
import { AppModule } from "./app.module";

async function main(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  await app.enableShutdownHooks().listen(Number(process.env.PORT), "127.0.0.1");
}

void main();
