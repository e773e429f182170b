/** The text of the shell script NAME.sh, as scripts/shell-scripts.mjs provides it. */
declare module "*.sh.js" {
  const text: string;
  export default text;
}
