// Selects which of a member's peer URLs to use. One URL is used until it fails, and then the next one,
// round-robin.

export class PeerUrls {
  private urls: readonly string[];
  private at = 0;

  constructor(urls: readonly string[]) {
    this.urls = urls.filter(isUsable);
  }

  /** The URL to use now, or undefined if the member has no usable URL. */
  get current(): string | undefined {
    return this.urls[this.at];
  }

  /**
   * Records that a request to `url` failed. If concurrent requests fail, only the first one advances to the
   * next URL.
   */
  failed(url: string): void {
    if (url === this.current) this.at = (this.at + 1) % this.urls.length;
  }

  /** Replaces the URLs, and returns true if they have changed. */
  replace(urls: readonly string[]): boolean {
    const usable = urls.filter(isUsable);
    if (usable.join() === this.urls.join()) return false;
    this.urls = usable;
    this.at = 0;
    return true;
  }
}

function isUsable(url: string): boolean {
  return /^unixs?:./.test(url) || (/^https?:\/\//.test(url) && URL.canParse(url));
}
