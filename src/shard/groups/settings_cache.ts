import { groupSettings, type GroupSettings, type ShareSettings } from '../../config/group_settings.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { configResourceType } from '../../metadata/configs_image.ts';
import type { MetadataImage } from '../../metadata/metadata_image.ts';

/** The settings of groups. They are computed again only after a config or `share.version` has changed. */
export class SettingsCache {
  readonly #image: Pick<MetadataImage, 'configs' | 'features'>;
  readonly #config: Pick<NodeConfig, 'nodeId' | 'written'>;
  /** By the configs of the group. All groups without configs share an entry. */
  readonly #settings = new Map<ReadonlyMap<string, string>, GroupSettings>();
  #configChanges = -1;
  #hasLetters = false;

  constructor(image: Pick<MetadataImage, 'configs' | 'features'>, config: Pick<NodeConfig, 'nodeId' | 'written'>) {
    this.#image = image;
    this.#config = config;
  }

  of(groupId: string): GroupSettings {
    const { configs, features } = this.#image;
    const hasLetters = features.level('share.version') >= LETTERS_FROM;
    if (this.#configChanges !== configs.changes || this.#hasLetters !== hasLetters) this.#settings.clear();
    this.#configChanges = configs.changes;
    this.#hasLetters = hasLetters;
    const own = configs.of(configResourceType.group, groupId);
    let settings = this.#settings.get(own);
    if (settings === undefined) {
      settings = groupSettings(own, this.#config.written, configs.ofBroker(this.#config.nodeId));
      if (!hasLetters) settings = { ...settings, share: { ...settings.share, deadLetterTopic: '' } };
      this.#settings.set(own, settings);
    }
    return settings;
  }

  readonly ofShareGroup = (groupId: string): ShareSettings => this.of(groupId).share;
}

/** The first `share.version` with dead letters (KIP-1191). */
const LETTERS_FROM = 2;
